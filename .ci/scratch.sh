# This file gives a run of steps the directory CI_TEMP, and cleans up when the calling script exits. Steps keep their
# tools there, and list the images that they have made. Variables that begin with RESCIND_ are settings of the program
# under test, so ours do not.
CI_TEMP=$(mktemp -d)
export CI_TEMP PATH="$CI_TEMP/bin:$PATH"

clean_up_scratch() {
  local name
  if [ -s "$CI_TEMP/images" ]; then
    # The last image goes first, because it is built on the others.
    tac "$CI_TEMP/images" | while read -r name; do docker rmi "$name" >/dev/null 2>&1 || true; done
  fi
  if [ -e "$CI_TEMP/uses-stand-ins" ]; then .ci/images --remove || true; fi
  chmod -R u+w "$CI_TEMP" && rm -rf "$CI_TEMP"
}
trap clean_up_scratch EXIT
