tokens:
  issuers:
    - issuer: https://login.example
      audience: [shop]
      jwks-file: public.pem # the login service's public key
