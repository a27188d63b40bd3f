# shellcheck shell=bash
# Variables and functions for the scripts of this folder, which source it in the root of the project. The functions that install a
# tool print only to standard error, and do nothing if the tool is there.

cache=${TREFOIL_CI_CACHE:-$HOME/.cache/trefoil-ci}
mkdir -p "$cache"
# The program under test, by a path that holds in every folder.
trefoil=${TREFOIL_BINARY:-${CARGO_TARGET_DIR:-target}/debug/trefoil}
[[ $trefoil == /* ]] || trefoil=$PWD/$trefoil

note() { echo "$(basename "$0"): $*" >&2; }

# install_package NAME [PROGRAM]: a package of the distribution, so only root can install it; its service, which
# has the same name as its program, is not started.
install_package() {
  local program=${2:-$1}
  command -v "$program" >/dev/null && return
  command -v apt-get >/dev/null || { note "there is no apt-get to install the package $1"; return 1; }
  [[ $(id -u) == 0 ]] || { note "only root can install the package $1"; return 1; }
  note "installing $1"
  # Steps install side by side, and apt-get fails when another one runs.
  local apt=(flock --close "$cache/apt.lock" env DEBIAN_FRONTEND=noninteractive apt-get --quiet)
  local install=("${apt[@]}" install --yes --no-install-recommends "$1")
  # A new machine has no package lists, or old ones.
  "${install[@]}" >&2 || { "${apt[@]}" update >&2; "${install[@]}" >&2; }
  if command -v systemctl >/dev/null; then systemctl disable --now "$program" >&2 2>/dev/null || true; fi
}

# install_conda FOLDER PACKAGE...: packages of conda-forge, whose programs go to $cache/FOLDER/bin.
install_conda() {
  local prefix=$cache/$1
  shift
  [[ -f $prefix/installed && $(<"$prefix/installed") == "$*" ]] && return
  command -v micromamba >/dev/null || { note "there is no micromamba to install $*"; return 1; }
  note "installing $*"
  rm -rf "$prefix"
  flock --close "$cache/conda.lock" \
    micromamba create --yes --quiet --prefix "$prefix" --override-channels --channel conda-forge "$@" >&2
  echo "$*" >"$prefix/installed"
}

# install_python FOLDER REQUIREMENTS: a virtual environment in $cache/FOLDER, made again when the requirements change.
install_python() {
  local environment=$cache/$1
  cmp -s "$2" "$environment/requirements.txt" && return
  note "installing what $2 names"
  python3 -m venv --clear "$environment" >&2
  "$environment/bin/pip" install --quiet --requirement "$2" >&2
  cp "$2" "$environment/requirements.txt"
}
