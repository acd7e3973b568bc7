# These functions read .ci/releases. They run in the root of the repository.

# releases prints the number of each release, oldest first.
releases() { awk '!/^#/ && NF { print $2 }' .ci/releases; }

last_release() { releases | tail -n 1; }

# commit_of compares texts, because 0.1 and 0.10 are equal as numbers.
commit_of() { # NUMBER
  awk -v number="$1" '!/^#/ && ($2 "") == number { print $1 }' .ci/releases
}

# has_release fails in a clone that lacks the release's commit.
has_release() { git cat-file -e "$(commit_of "$1")" 2>/dev/null; } # NUMBER

unpack_release() { # NUMBER DIRECTORY
  mkdir -p "$2" && git archive "$(commit_of "$1")" | tar -x -C "$2"
}
