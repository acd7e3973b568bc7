"""The application for Gunicorn."""

# Debian has no type stubs for Django.
# mypy: disable-error-code="import"

from importlib import import_module

from django.core.wsgi import get_wsgi_application

application = get_wsgi_application()

# Otherwise each worker imports the views during its first request, which times out on a busy machine.
import_module("djangoapp.urls")
