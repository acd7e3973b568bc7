log_in() { call /token -u shop:lovelace -d grant_type=client_credentials -o login.json; }
passes() { call /token/introspection -u shop:lovelace -d "token=$(field access_token)" | jq .active | contains true; }
log_out() { call /token/revocation -u shop:lovelace -d "token=$(field access_token)"; }
