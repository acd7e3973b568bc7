package measure

import _ "rescind/internal/testing/cleanenv" // No variable of the shell changes a test.
