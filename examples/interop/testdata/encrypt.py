"""Does with jwcrypto what encrypt.js does with jose."""
import base64
import json
import sys
from typing import Any

from jwcrypto import jwe, jwk, jwt
from jwcrypto.common import base64url_encode


def encrypt(plaintext: str, described: dict[str, Any]) -> str:
    header = {"alg": described["alg"], "enc": described["enc"], "kid": described["kid"]}
    token = jwe.JWE(plaintext.encode(), protected=header)
    token.add_recipient(jwk.JWK(**described))
    return str(token.serialize(compact=True))


def shared_key(secret: bytes) -> jwk.JWK:
    return jwk.JWK(kty="oct", k=base64url_encode(secret))


def main() -> None:
    request = json.load(sys.stdin)
    tokens: list[str] = []
    for key in request["keys"]:
        signed = jwt.JWT(header={"alg": "HS256"}, claims={**request["claims"], "jti": key["kid"]})
        signed.make_signed_token(shared_key(request["secret"].encode()))
        tokens.append(encrypt(signed.serialize(), key))
        if key["alg"] == "dir":
            tokens.append(encrypt(json.dumps({**request["claims"], "key": key["kid"]}), key))
    own = jwe.JWE()
    own.deserialize(request["own"], shared_key(base64.b64decode(request["ownKey"])))
    json.dump({"tokens": tokens, "decrypted": own.payload.decode()}, sys.stdout)


main()
