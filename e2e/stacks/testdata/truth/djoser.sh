log_in() { call /auth/token/login/ -d username=ada -d password=lovelace -o login.json; }
passes() { call /auth/users/me/ -H "Authorization: Token $(field auth_token)"; }
log_out() { call /auth/token/logout/ -X POST -H "Authorization: Token $(field auth_token)"; }
