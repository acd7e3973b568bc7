"""Flask-JWT-Extended with a blocklist in memory. The library has no routes of its own.

SETUP is "headers" or "cookies", where the logout blocks only the access token, or "both", where it also blocks the
refresh token, or "session", where that block also covers each access token that names the refresh token.
"""

import os
from typing import Any

import flask_jwt_extended as jwt
from flask import Flask, Response, abort, jsonify, request

SETUP = os.environ["SETUP"]

app = Flask(__name__)
app.config["JWT_SECRET_KEY"] = "a public secret, for this test only"
app.config["JWT_TOKEN_LOCATION"] = "cookies" if SETUP == "cookies" else "headers"
blocked: set[str] = set()


def is_blocked(_header: dict[str, Any], claims: dict[str, Any]) -> bool:
    if SETUP == "session" and claims.get("refresh_jti") in blocked:
        return True
    return claims["jti"] in blocked


jwt.JWTManager(app).token_in_blocklist_loader(is_blocked)


@app.post("/login")
def login() -> Response:
    if request.json != {"username": "ada", "password": "lovelace"}:
        abort(401)

    refresh_token = jwt.create_refresh_token("ada")
    access_token = jwt.create_access_token("ada", additional_claims={"refresh_jti": jwt.get_jti(refresh_token)})
    if SETUP != "cookies":
        return jsonify(access_token=access_token, refresh_token=refresh_token)

    response = jsonify()
    jwt.set_access_cookies(response, access_token)
    jwt.set_refresh_cookies(response, refresh_token)
    return response


@app.post("/refresh")
def refresh() -> Response:
    jwt.verify_jwt_in_request(refresh=True)
    claims = jwt.get_jwt()
    access_token = jwt.create_access_token(claims["sub"], additional_claims={"refresh_jti": claims["jti"]})
    if SETUP != "cookies":
        return jsonify(access_token=access_token)

    response = jsonify()
    jwt.set_access_cookies(response, access_token)
    return response


@app.get("/me")
def me() -> Response:
    jwt.verify_jwt_in_request()
    return jsonify(username=jwt.get_jwt_identity())


@app.post("/logout")
def logout() -> Response:
    jwt.verify_jwt_in_request()
    claims = jwt.get_jwt()
    blocked.add(claims["jti"])
    if SETUP in ("both", "session"):
        blocked.add(claims["refresh_jti"])

    response = jsonify()
    if SETUP == "cookies":
        jwt.unset_jwt_cookies(response)
    return response


app.run(host="127.0.0.1", port=int(os.environ["PORT"]))
