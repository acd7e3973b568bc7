submit() { call "$@" -d "csrfmiddlewaretoken=$(cookie csrftoken)"; }

log_in() { call /admin/login/ && submit /admin/login/ -d username=ada -d password=lovelace; }
passes() { call /admin/ | contains '<strong>ada</strong>'; }
log_out() { submit /admin/logout/; }
