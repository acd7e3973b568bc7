log_in() { call /login -d username=ada -d password=lovelace; }
passes() { call /account | contains 'Signed in as ada'; }
log_out() { call /logout -X POST; }
