#!/bin/sh
# Installs what the local stack needs, if it is missing: the npm packages, Node 24, redis-server and nginx. Prints nothing if
# all exist. Works on Debian, Ubuntu and macOS. Installs no Redis if valkey-server is there, or REDIS_SERVER names a server.
#
#   --packages   only the npm packages and Node
#   --short      of the npm packages, only those of the service and the examples
#   --core       of the npm packages, only those of the service and of npm test
#   --or-build   as --short, and goes on with an older Node if there is no other: npm run up then runs the built package
#   --missing    only adds the npm packages that a new version needs, so the service may be running
#   --programs   only the others, for the installed package
#   --cuts       also the tools with which the chaos suite cuts networks
#   --browser    also Chromium, for tests of pages
#   --bench      also PostgreSQL and NATS for npm run bench
#   --archive    also the S3 server Garage and DuckDB, for tests of the archive
#   --proxies    also Caddy and Traefik, for the test of docs/proxy.md
#   --shipper    also syslog-ng and PowerShell, for the tests of docs/import.md and docs/api.md
#
# If one of the last six cannot be installed, the tests or benchmarks that need it are reported as not run.
set -eu

say() { printf '%s\n' "$*" >&2; }
fail() { say "$*"; exit 1; }

cd "$(dirname "$0")/.."
# On Debian, nginx is not in the PATH of ordinary users.
PATH=$PATH:/usr/local/sbin:/usr/sbin:/sbin:/opt/homebrew/bin:/usr/local/bin

# "npm run up" and "npm test" can be started together, and two installations would break each other. macOS has no flock.
if command -v flock >/dev/null; then
  exec 9<stack/bootstrap.sh
  flock -w 5 9 2>/dev/null || { [ $? = 1 ] && say 'Waiting for another installation in this folder.' && flock 9; } || :
fi

log=''
trap '[ -z "$log" ] || rm -f "$log"' EXIT
# quietly COMMAND…: shows the end of its output only when it fails.
quietly() {
  log=$(mktemp)
  if "$@" >"$log" 2>&1; then rm -f "$log"; log=''; return; fi
  tail -n 15 "$log" >&2
  return 1
}

as_root() {
  if [ "$(id -u)" = 0 ]; then "$@"; else sudo "$@"; fi
}

install_with_apt() {
  if [ "$(id -u)" != 0 ] && ! command -v sudo >/dev/null; then
    fail "Only root can install packages, and there is no sudo. As root: apt-get install $packages"
  fi
  # This file stops Debian from starting the installed services now.
  policy=/usr/sbin/policy-rc.d
  if [ ! -e $policy ]; then
    printf '#!/bin/sh\nexit 101\n' | as_root tee $policy >/dev/null
    as_root chmod 755 $policy
    trap 'as_root rm -f $policy; [ -z "$log" ] || rm -f "$log"' EXIT
    trap 'exit 130' INT
    trap 'exit 143' TERM HUP
  fi
  # The failing repository is often another one. The installation shows whether it matters.
  quietly as_root apt-get update -qq || say 'apt-get update failed, see above; going on with the package lists at hand.'
  # shellcheck disable=SC2086 # one word per package
  quietly as_root env DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-remove --no-install-recommends $packages ||
    fail "apt-get could not install $packages, see above."
  # Nor at the next boot, when they would take ports of other programs.
  for service in $packages; do as_root systemctl disable --quiet "${service%-core}" >/dev/null 2>&1 || :; done
}

# run_npm ARGUMENT…: with npm's own Node and not the one in node_modules, which npm ci deletes while it runs.
run_npm() {
  set -- "$@" --include=dev --no-audit --no-fund --loglevel=error
  if [ -n "${npm_execpath:-}" ] && [ -x "${npm_node_execpath:-}" ]; then
    quietly "$npm_node_execpath" "$npm_execpath" "$@"
  else
    quietly npm "$@"
  fi || fail "npm $1 failed, see above."
}

# npm writes this list of the packages last, so a broken installation has none.
installed=node_modules/.package-lock.json
# It goes with the next npm ci, which also builds what a new version needs.
outdated=node_modules/.outdated
is_current() { [ -e $installed ] && [ ! -e $outdated ] && { [ -z "$(find package-lock.json -newer $installed)" ] || matches_lock; }; }

# A checkout or a rebase can make the lock file newer, although it names what is installed.
matches_lock() {
  node -e '
    const [locked, found] = process.argv.slice(1).map((path) => require(`./${path}`).packages);
    const isMissing = (path) => path.includes("node_modules/") && !found[path] && !locked[path].optional && !locked[path].link;
    const differs = (path) => locked[path]?.version !== found[path].version;
    process.exit(Object.keys(locked).some(isMissing) || Object.keys(found).some(differs) ? 1 : 0);
  ' package-lock.json $installed 2>/dev/null
}

# Each of these packages stands for a part of the installation.
EXAMPLES=stripe CORE_TESTS=vitest EVERYTHING=bullmq
has() { grep -qs "\"node_modules/$1\"" $installed; }
# Whoever has a part keeps it after an update.
needs() { [ "$wanted" = "$1" ] || has "$1"; }

# install_needed ARGUMENT…: runs npm for the workspaces that are needed.
install_needed() {
  if ! needs $EVERYTHING; then
    set -- "$@" -w client -w console -w src
    if needs $EXAMPLES; then set -- "$@" -w examples; fi
    if needs $CORE_TESTS; then set -- "$@" --include-workspace-root; fi
  fi
  run_npm "$@"
}

provide_short_install() {
  if ! is_current; then
    say 'Installing the npm packages of the service (once).'
    install_needed ci --ignore-scripts
  elif [ -e client/dist/index.js ] || [ "$1" = --packages ]; then
    # The operator's scripts need no client. After "npm ci --omit=dev", its build would reinstall under a running service.
    return
  fi
  # The examples import the built client.
  run_npm run prepare --workspace client
}

# Redlock writes a "v" before its version. npm takes that for another version, and removes the package while it adds others.
keep_redlock() {
  manifest=node_modules/redlock/package.json
  grep -qs '"version": "v' $manifest || return 0
  sed 's/"version": "v/"version": "/' $manifest >$manifest.new
  mv $manifest.new $manifest
}

provide_developer_install() {
  if ! is_current; then
    say 'Installing the npm packages (once).'
    install_needed ci
  elif ! has "$wanted"; then
    say 'Installing more npm packages (once).'
    keep_redlock
    # The service may be running: npm ci would delete its packages, and the script "prepare" its build.
    install_needed install --no-save --ignore-scripts
    # Tests read the built console.
    [ -e console/dist/console.js ] || quietly node console/build.mjs || fail 'The console could not be built, see above.'
  fi
}

lacks_package() {
  sed -n '/"dependencies"/,/}/s/^ *"\(.*\)": ".*/\1/p' src/package.json |
    while read -r name; do [ -d "node_modules/$name" ] || echo "$name"; done | grep -q .
}

if [ "${1:-}" = --missing ]; then
  lacks_package || exit 0
  say 'Installing the npm packages of the new version (once).'
  wanted=''
  : >$outdated
  keep_redlock
  install_needed install --no-save --ignore-scripts
  # After a backup by root's cron job, the owner must still be able to replace the packages.
  # shellcheck disable=SC2012 # stat has other options on macOS
  [ "$(id -u)" != 0 ] || chown -Rh "$(ls -nd node_modules/. | awk '{ print $3 ":" $4 }')" node_modules/.
  exit
fi

# provide_node: where the machine's Node is older than 24.12, which runs TypeScript, installs one for the scripts of npm.
provide_node() {
  version=$(PATH=$PWD/node_modules/.bin:$PATH node --version | tr -d v)
  minor=${version#*.}
  [ $((${version%%.*} * 100 + ${minor%%.*})) -lt 2412 ] || return 0
  if command -v micromamba >/dev/null; then
    say 'Installing Node 24 (once).'
    rm -rf node_modules/.cache/node
    quietly micromamba create --yes --prefix node_modules/.cache/node --channel conda-forge nodejs=24.16.0
  else
    [ "$1" != --or-build ] || return 0
    false
  fi || fail "Install Node 24.12 or later from https://nodejs.org, because this one is $version."
  ln -sf ../.cache/node/bin/node node_modules/.bin/node
}

if [ "${1:-}" != --programs ]; then
  case " $* " in
    *' --short '* | *' --or-build '*) wanted=$EXAMPLES ;;
    *' --core '*) wanted=$CORE_TESTS ;;
    *) wanted=$EVERYTHING ;;
  esac
  if needs $CORE_TESTS || needs $EVERYTHING; then provide_developer_install; else provide_short_install "$1"; fi
  provide_node "${1:-}"
fi
[ "${1:-}" != --packages ] || exit 0

packages=''
server=${REDIS_SERVER:-$(command -v redis-server || command -v valkey-server || :)}
if [ -z "$server" ]; then packages='redis-server'; fi
if ! command -v nginx >/dev/null; then packages="$packages nginx"; fi
if [ -n "$packages" ]; then
  say "Installing $(printf %s "$packages" | sed 's/^ //; s/ / and /') (once)."
  if command -v apt-get >/dev/null; then
    install_with_apt
  elif command -v brew >/dev/null; then
    # shellcheck disable=SC2046 # one word per package; there, Redis is called redis
    quietly brew install --quiet $(printf %s "$packages" | sed 's/redis-server/redis/') ||
      fail "brew could not install $packages, see above."
  else
    fail "Neither apt-get nor brew is here to install ${packages# }: install it (Redis 7.0.4 or later) and start again."
  fi
fi

version=$("${server:-redis-server}" --version | sed 's/.* v=\([0-9.]*\).*/\1/')
[ "${version%%.*}" -ge 7 ] && [ "$version" != 7.0.0 ] ||
  fail "${server:-redis-server} $version is too old: 7.0.4 or later is needed, see https://redis.io/downloads/."

# optionally WHAT: installs $packages if apt is available. If that fails, prints WHAT does not work without them.
optionally() {
  if [ -n "$packages" ] && command -v apt-get >/dev/null && { [ "$(id -u)" = 0 ] || command -v sudo >/dev/null; }; then
    packages=${packages# }
    say "Installing $packages (once)."
    (install_with_apt) || say "Going on without: $1."
  fi
}

# from_conda PROGRAM PACKAGE WHAT: the same for a program that Debian lacks. It goes into node_modules/.cache.
from_conda() {
  if command -v "$1" >/dev/null || [ -x "node_modules/.cache/$1/bin/$1" ]; then return; fi
  if command -v micromamba >/dev/null; then
    say "Installing $1 (once)."
    quietly micromamba create --yes --prefix "$PWD/node_modules/.cache/$1" --channel conda-forge "$2" && return
  fi
  say "Going on without $1: $3."
}

for option in "$@"; do
  packages=''
  case $option in
    --cuts)
      [ "$(uname)" = Linux ] || continue
      command -v ip >/dev/null || packages='iproute2'
      command -v iptables >/dev/null || packages="$packages iptables"
      optionally 'networks cannot be cut'
      ;;
    --browser)
      command -v chromium >/dev/null || command -v google-chrome >/dev/null || packages='chromium'
      optionally 'no page is opened in a browser'
      ;;
    --bench)
      # On Debian, its programs are in no PATH.
      command -v postgres >/dev/null || ls /usr/lib/postgresql/*/bin/postgres >/dev/null 2>&1 || packages='postgresql'
      command -v nats-server >/dev/null || packages="$packages nats-server"
      optionally 'what is compared with PostgreSQL and NATS'
      ;;
    --archive)
      from_conda garage garage=2.2.0 'no archive is in a real bucket'
      from_conda duckdb duckdb-cli=1.5.1 'no archive is read with it'
      ;;
    --proxies)
      from_conda caddy caddy=2.11.2 'the service is not tested behind it'
      from_conda traefik traefik=3.7.1 'the service is not tested behind it'
      ;;
    --shipper)
      # apt refuses it beside another system logger, which it would have to remove.
      if ! command -v syslog-ng >/dev/null; then
        packages='syslog-ng-core syslog-ng-mod-http'
      elif ! syslog-ng --version | grep -q '^Available-Modules:.*[ ,]http\(,\|$\)'; then
        packages='syslog-ng-mod-http'
      fi
      optionally 'no log shipper is tested'
      from_conda pwsh powershell=7.6.6 'its example is not tested'
      ;;
    --programs | --short | --core | --or-build) ;;
    *) fail "bootstrap.sh does not know $option." ;;
  esac
done
