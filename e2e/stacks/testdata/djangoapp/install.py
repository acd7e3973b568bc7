"""Creates the database, with the user ada and the OAuth client shop."""

# Debian has no type stubs for Django.
# mypy: disable-error-code="import"

import django
from django.apps import apps
from django.core.management import call_command

django.setup()
call_command("migrate", verbosity=0)
apps.get_model("auth.User").objects.create_superuser("ada", password="lovelace")
apps.get_model("oauth2_provider.Application").objects.create(
    client_id="shop",
    client_secret="lovelace",
    client_type="confidential",
    authorization_grant_type="password",
)
