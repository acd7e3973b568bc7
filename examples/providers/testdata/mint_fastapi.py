"""Mints the claims of FastAPI's tutorial with PyJWT. frameworks_test.go describes the protocol."""

import json
import os
import sys
from datetime import datetime, timedelta, timezone

import jwt


def login(user_id: int, sid: str) -> dict[str, str]:
    claims = {"sub": f"user{user_id}", "exp": datetime.now(timezone.utc) + timedelta(minutes=30)}
    if sid:
        claims["sid"] = sid
    return {"access": jwt.encode(claims, os.environ["JWT_SECRET"], algorithm="HS256")}


for line in sys.stdin:
    asked = json.loads(line)
    print(json.dumps(login(asked["user"], asked["sid"])), flush=True)
