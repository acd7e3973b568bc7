"""One Django project with four logins: the admin, Simple JWT, djoser and django-oauth-toolkit."""
