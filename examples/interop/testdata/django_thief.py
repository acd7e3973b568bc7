"""Runs the Python blocks of docs/server/django.md, which the argument holds. django_test.go describes the protocol."""

import sys

import django
from django.conf import settings

settings.configure(
    SECRET_KEY=input(),
    INSTALLED_APPS=["django.contrib.auth", "django.contrib.contenttypes"],
    DATABASES={"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": ":memory:"}},
    PASSWORD_HASHERS=["django.contrib.auth.hashers.MD5PasswordHasher"],
    SIMPLE_JWT={"ROTATE_REFRESH_TOKENS": True},
    USE_TZ=True,
)
django.setup()

from django.contrib.auth.models import User
from django.core.management import call_command
from rest_framework_simplejwt.serializers import TokenObtainPairSerializer

call_command("migrate", verbosity=0)
User.objects.create_user("ada", password="stolen", id=7)

page = {}
exec(sys.argv[1], page)
page["ask"] = lambda *_: None  # This replica's sidecar has not heard of the logout.


def answer_of(serializer, data):
    asked = serializer(data=data)
    asked.is_valid(raise_exception=True)
    return asked.validated_data


def log_in():
    return answer_of(page.get("Login", TokenObtainPairSerializer), {"username": "ada", "password": "stolen"})


def refresh(tokens):
    return answer_of(page["Refresh"], {"refresh": tokens["refresh"]})


def check_and_pause(user, password, check=User.check_password):
    matches = check(user, password)
    User.check_password = check
    print("checked", flush=True)
    input()
    return matches


earlier = log_in()
User.check_password = check_and_pause
for tokens in log_in(), refresh(refresh(earlier)), log_in():
    print(tokens["access"], flush=True)
