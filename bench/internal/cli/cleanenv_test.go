package cli

import _ "rescind/internal/testing/cleanenv"
