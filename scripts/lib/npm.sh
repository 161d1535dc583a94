# shellcheck shell=bash
# unpack_npm PACKAGE@VERSION SHA256 PATH...: fetches a package, checks it, and unpacks these paths of it into the current
# directory. None of its scripts run. npm_root names the archive's top directory, if that is not "package".
unpack_npm() {
  local archive paths=("${@:3}")
  archive=$(timeout 600 npm pack --loglevel error --ignore-scripts --no-update-notifier "$1")
  sha256sum --check --quiet <<<"$2  $archive"
  tar -xzf "$archive" --no-same-owner --touch --strip-components 1 "${paths[@]/#/${npm_root:-package}/}"
  rm "$archive"
}
