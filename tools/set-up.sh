# set-up.sh: installs what Quoin needs to run from a checkout. Source it in the checkout's root.

case $(uname -s) in
  Linux) ;;
  MINGW* | MSYS* | CYGWIN*)
    echo 'Quoin runs only on Linux, so run this command in a clone inside WSL 2' >&2
    exit 1
    ;;
  *)
    echo 'Quoin runs only on Linux, so run this command in a Linux VM, or in a container: docker run -it -v "$PWD":/quoin -w /quoin node:26 bash' >&2
    exit 1
    ;;
esac

# npm keeps a copy of the lock file in node_modules. If the copy is older than ours, it is out of date.
lacks_npm_packages() {
  [ ! -x node_modules/.bin/node ] || [ package-lock.json -nt node_modules/.package-lock.json ]
}

# Node needs libatomic, which a bare Debian lacks.
lacks_libatomic() {
  local libraries
  libraries=$(PATH=$PATH:/sbin:/usr/sbin ldconfig -p 2>/dev/null) || return 1
  [[ $libraries != *libatomic.so.1* ]]
}

may_install_packages() { [ "$(id -u)" = 0 ] && command -v apt-get >/dev/null; }

set_up() {
  if lacks_libatomic && may_install_packages; then bash e2e/cluster/prepare.sh libatomic1; fi
  if lacks_npm_packages; then
    echo "installing npm packages" >&2
    npm ci --ignore-scripts --no-fund --no-audit --loglevel=error >&2
  fi
  local error
  if ! error=$(node_modules/.bin/node --version 2>&1); then
    echo "$error" >&2
    echo "Quoin's Node does not start. It needs glibc and libatomic (apt-get install libatomic1, or dnf install libatomic)." >&2
    exit 1
  fi
}
