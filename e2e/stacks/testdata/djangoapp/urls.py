"""The routes. All but /api/me/ are the libraries' own views."""

# Debian has no type stubs for these libraries.
# mypy: disable-error-code="import"

from django.contrib import admin
from django.urls import include, path
from rest_framework.decorators import api_view
from rest_framework.request import Request
from rest_framework.response import Response
from rest_framework_simplejwt import views


def me(request: Request) -> Response:
    return Response({"username": request.user.username})


urlpatterns = [
    path("admin/", admin.site.urls),
    path("api/me/", api_view(["GET"])(me)),
    path("api/token/", views.TokenObtainPairView.as_view()),
    path("api/token/refresh/", views.TokenRefreshView.as_view()),
    path("api/token/blacklist/", views.TokenBlacklistView.as_view()),
    path("auth/", include("djoser.urls")),
    path("auth/", include("djoser.urls.authtoken")),
    path("o/", include("oauth2_provider.urls")),
]
