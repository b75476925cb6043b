/** Runs the update of `node reboot`: the operator's command, or the distribution's package manager. */
import { spawn } from 'node:child_process';
import { existsSync } from 'node:fs';
import { printable, SystoleError } from '@systole/kernel';

/** How long to wait for the rest of the output. A daemon that the update has started may keep the pipe open. */
const OUTPUT_GRACE_MS = 500;
const QUOTED_CHARACTERS_MAX = 200;
/** The exit status with which a `download` script reports that there is nothing to install. */
const UP_TO_DATE = 64;

interface PackageManager {
  readonly program: string;
  /** Runs while the node is still in service, so that a slow mirror does not prolong its turn. Fails if a mirror is unreachable. */
  readonly download: string;
  /** Asks no questions, and keeps edited configuration files. */
  readonly install: string;
}

/** A new kernel is a new package. */
const aptUpgrade = 'apt-get -q -y -o DPkg::Lock::Timeout=600 --with-new-pkgs upgrade';
/** After an interrupted installation, apt refuses to work until dpkg has completed it. */
const isDpkgInterrupted = '[ -n "$(ls /var/lib/dpkg/updates)" ]';

const packageManagers: readonly PackageManager[] = [
  {
    program: '/usr/bin/apt-get',
    download: `set -e
apt-get -q -o APT::Update::Error-Mode=any update
if ${isDpkgInterrupted}; then exit 0; fi
plan=$(${aptUpgrade} --fix-broken --simulate)
echo "$plan" | grep -qE '^(Inst|Conf) ' || exit ${UP_TO_DATE}
${aptUpgrade} --fix-broken --download-only`,
    install: `exec </dev/null
export DEBIAN_FRONTEND=noninteractive UCF_FORCE_CONFFOLD=1
if ${isDpkgInterrupted}; then dpkg --force-confdef --force-confold --configure -a; fi
${aptUpgrade} --fix-broken --no-remove -o Dpkg::Use-Pty=0 -o Dpkg::Options::=--force-confdef -o Dpkg::Options::=--force-confold`,
  },
  {
    program: '/usr/bin/dnf',
    download: `dnf -q --refresh --setopt='*.skip_if_unavailable=False' check-update
case $? in 0) exit ${UP_TO_DATE} ;; 100) dnf -y upgrade --downloadonly ;; *) exit 1 ;; esac`,
    install: 'dnf -y upgrade </dev/null',
  },
];

type Print = (output: string) => void;

/** Downloads the pending updates, and returns the script that installs them. Undefined if there are none. */
export async function downloadUpdates(print: Print): Promise<string | undefined> {
  const manager = packageManagers.find(({ program }) => existsSync(program));
  if (manager === undefined)
    throw new SystoleError('refused', '--upgrade requires apt or dnf; specify the update command with --run instead');
  const { status, failure } = await runScript(manager.download, print);
  if (status === UP_TO_DATE) return undefined;
  if (failure !== undefined) throw new SystoleError('failed', `cannot download the updates: ${failure}`);
  return manager.install;
}

/** A failure quotes the last line of the output. */
export function runScript(
  script: string,
  print: Print,
): Promise<{ readonly status?: number; readonly failure?: string }> {
  // Node.js gives a child a socket, on which opening /dev/stdout fails. The script gets a real pipe instead.
  const child = spawn('/bin/bash', ['--norc', '-c', 'exec /bin/sh -c "$0" > >(exec cat) 2>&1', script], {
    stdio: ['inherit', 'pipe', 'ignore'],
  });
  let tail = '';
  child.stdout.setEncoding('utf8').on('data', (text: string) => {
    tail = (tail + text).slice(-QUOTED_CHARACTERS_MAX);
    print(text.replaceAll(/\r+\n?/g, '\n'));
  });
  return new Promise((resolve) => {
    child.once('error', ({ message }) => resolve({ failure: `the command could not be run: ${message}` }));
    child.once('exit', () => setTimeout(() => child.stdout.destroy(), OUTPUT_GRACE_MS).unref());
    child.once('close', (status, signal) => {
      const line = printable(
        tail
          .trim()
          .split(/[\r\n]/)
          .at(-1) ?? '',
      );
      if (status === null) resolve({ failure: `the command was killed by ${signal}` });
      else if (status === 0) resolve({ status });
      else resolve({ status, failure: `the command exited with status ${status}${line && `: ${line}`}` });
    });
  });
}
