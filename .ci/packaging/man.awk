# Turns the generated pages cli.md, exit-codes.md and configuration.md, in that order, into the input of go-md2man:
# a page in section 1 for each command, and rescind(5) for the settings.
# It takes the variables folder, version and date.

function begin(name, section) {
  page = folder "/" name "." section
  printf "# %s %s \"%s\" \"%s\" \"Rescind\"\n\n# NAME\n\n%s - ", toupper(name), section, date, version, name >page
}

# unlink keeps the text of each link.
function unlink(text,    link) {
  sub(/\[setting\]\(configuration.md\)/, "setting of **rescind**(5)", text)
  while (match(text, /\[[^][]*\]\([^)]*\)/)) {
    link = substr(text, RSTART + 1, RLENGTH)
    text = substr(text, 1, RSTART - 1) substr(link, 1, index(link, "]") - 1) substr(text, RSTART + RLENGTH)
  }
  return text
}

/^# Exit codes/ { page = folder "/rescind.1"; print "\n# EXIT STATUS" >page; next }
/^# Settings/ { begin("rescind", 5); print "settings of rescind serve\n\n# DESCRIPTION" >page; next }
/^## rescind/ {
  name = substr($0, 4)
  gsub(/ /, "-", name)
  begin(name, 1)
  getline; getline
  print $0 "\n\n# SYNOPSIS" >page
  next
}
!page || /^<!--|^\|---/ { next }
/^\| flag / { print "# OPTIONS" >page; next }
/^\| command / { print "# COMMANDS" >page; next }
/^\| (setting,|field |code )/ { next }

# Tables are too wide for a terminal, so each row becomes a term with an indented definition.
/^\| / {
  gsub(/<br>/, ", ")
  n = split(unlink(substr($0, 3, length($0) - 4)), cell, / \| /)
  printf "\n%s\n: %s", cell[1], cell[n] >page
  if (n > 2 && cell[2] !~ /^(none|false)?$/) printf " (default: %s)", cell[2] >page
  print (n > 3 && cell[3] == "restart" ? " (restart required)" : "") >page
  next
}
{ print unlink($0) >page }
