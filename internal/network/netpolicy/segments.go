package netpolicy
