grant() { call /o/token/ -u shop:lovelace -o login.json "$@"; }

log_in() { grant -d grant_type=password -d username=ada -d password=lovelace; }
passes() { call /o/introspect/ -u shop:lovelace -d "token=$(field access_token)" | jq .active | contains true; }
log_out() { call /o/revoke_token/ -u shop:lovelace -d "token=$(field refresh_token)"; }
renew() { grant -d grant_type=refresh_token -d "refresh_token=$(field refresh_token)"; }
