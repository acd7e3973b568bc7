"""Logs users in with djangorestframework-simplejwt. frameworks_test.go describes the protocol."""

import json
import os
import sys

import django
from django.conf import settings

settings.configure(
    SECRET_KEY=os.environ["JWT_SECRET"],
    INSTALLED_APPS=["django.contrib.auth", "django.contrib.contenttypes"],
    DATABASES={"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": ":memory:"}},
    USE_TZ=True,
)
django.setup()

from django.contrib.auth.models import User
from django.core.management import call_command
from rest_framework_simplejwt.serializers import TokenObtainPairSerializer, TokenRefreshSerializer


def login(user_id: int, sid: str) -> dict[str, str]:
    user, _ = User.objects.get_or_create(id=user_id, username=f"user{user_id}")
    token = TokenObtainPairSerializer.get_token(user)
    if sid:
        token["sid"] = sid
    return {"access": str(token.access_token), "refresh": str(token)}


def refresh(token: str) -> dict[str, str]:
    serializer = TokenRefreshSerializer(data={"refresh": token})
    serializer.is_valid(raise_exception=True)
    return {"refresh": token, **serializer.validated_data}


call_command("migrate", verbosity=0)
for line in sys.stdin:
    asked = json.loads(line)
    print(json.dumps(refresh(asked["refresh"]) if asked["refresh"] else login(asked["user"], asked["sid"])), flush=True)
