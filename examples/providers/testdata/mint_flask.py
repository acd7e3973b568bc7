"""Logs users in with Flask-JWT-Extended. frameworks_test.go describes the protocol."""

import json
import os
import sys

from flask import Flask
from flask_jwt_extended import JWTManager, create_access_token, create_refresh_token, decode_token

app = Flask(__name__)
app.config["JWT_SECRET_KEY"] = os.environ["JWT_SECRET"]
JWTManager(app)


def login(user_id: int, sid: str) -> dict[str, str]:
    claims = {"sid": sid} if sid else {}
    return {
        "access": create_access_token(str(user_id), additional_claims=claims),
        "refresh": create_refresh_token(str(user_id), additional_claims=claims),
    }


def refresh(token: str) -> dict[str, str]:
    old = decode_token(token)
    claims = {"sid": old["sid"]} if "sid" in old else {}
    return {"access": create_access_token(old["sub"], additional_claims=claims), "refresh": token}


with app.app_context():
    for line in sys.stdin:
        asked = json.loads(line)
        pair = refresh(asked["refresh"]) if asked["refresh"] else login(asked["user"], asked["sid"])
        print(json.dumps(pair), flush=True)
