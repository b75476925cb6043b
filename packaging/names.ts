/**
 * The package `systole-pacemaker-names`: the names of Pacemaker's and Corosync's programs, for people, scripts and monitoring that
 * call them by their names or as `/usr/sbin/crm_mon`. The package systole itself has them in a folder of its own, for agents.
 *
 *   node packaging/names.ts debian|rpm [--out FOLDER]
 *
 * It owns no file outside a folder of its own, so it goes beside Pacemaker: `packaging/names/offer-names` makes the links. Prints
 * the package's path.
 */
import { execFileSync } from 'node:child_process';
import { chmodSync, cpSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { parseArgs } from 'node:util';
import { description, version } from './contents.ts';
import { buildRpm } from './rpmbuild.ts';

const root = join(import.meta.dirname, '..');
const helpers = 'packages/ra/helpers';
const home = '/usr/lib/systole-pacemaker-names';
const offer = `${home}/offer-names`;
const name = 'systole-pacemaker-names';
const summary = "names of Pacemaker's programs for systole";
const text = [
  'With it, crm_mon, crm_resource, corosync-quorumtool and others answer for a cluster',
  'of systole, for scripts and monitoring. Where Pacemaker is installed, its programs',
  'keep their names.',
];

/** What others call; links and what only the helpers use stay where they are. */
const programs = readdirSync(join(root, helpers), { withFileTypes: true })
  .filter((entry) => entry.isFile() && !/^(?:ask-daemon\.sh|socket-ask)$/.test(entry.name))
  .map((entry) => entry.name);

const { values, positionals } = parseArgs({ options: { out: { type: 'string' } }, allowPositionals: true });
const [format] = positionals;
if (format !== 'debian' && format !== 'rpm') throw new Error('which format? node packaging/names.ts debian|rpm');
const out = values.out ?? join(root, 'dist');

const work = mkdtempSync(join(tmpdir(), 'systole-names-'));
try {
  const tree = join(work, 'tree');
  mkdirSync(join(tree, home, 'sbin'), { recursive: true });
  for (const program of programs) {
    // A helper finds what it needs beside it, so it is started where it lies.
    const wrapper = `#!/bin/sh\nexec /usr/lib/systole/${helpers}/${program} "$@"\n`;
    writeFileSync(join(tree, home, 'sbin', program), wrapper, { mode: 0o755 });
  }
  // Puppet calls crmsh by its path.
  writeFileSync(join(tree, home, 'sbin', 'crm'), '#!/bin/sh\nexec /usr/lib/systole/bin/crm "$@"\n', { mode: 0o755 });
  cpSync(join(import.meta.dirname, 'names', 'offer-names'), join(tree, offer));
  chmodSync(join(tree, offer), 0o755);
  process.stdout.write(`${format === 'debian' ? asDebian(tree) : asRpm(tree)}\n`);
} finally {
  rmSync(work, { recursive: true, force: true });
}

function asDebian(tree: string): string {
  const write = (file: string, lines: readonly string[], mode = 0o644): void => {
    mkdirSync(join(tree, 'DEBIAN'), { recursive: true });
    writeFileSync(join(tree, 'DEBIAN', file), `${lines.join('\n')}\n`, { mode });
  };
  write('control', [
    `Package: ${name}`,
    `Version: ${version}`,
    'Architecture: all',
    'Maintainer: The Systole authors <systole@users.noreply.github.com>',
    'Section: admin',
    'Priority: optional',
    `Depends: systole (>= ${version})`,
    `Homepage: ${description.homepage}`,
    `Description: ${summary}`,
    ...text.map((line) => ` ${line}`),
  ]);
  // Called again when any package adds or removes something there.
  write('triggers', ['interest-noawait /usr/sbin']);
  write('postinst', ['#!/bin/sh', `exec "$DPKG_ROOT${offer}" offer`], 0o755);
  write('prerm', ['#!/bin/sh', `exec "$DPKG_ROOT${offer}" withdraw`], 0o755);
  const path = join(out, `${name}_${version}_all.deb`);
  execFileSync('dpkg-deb', ['--root-owner-group', '--build', tree, path], { stdio: ['ignore', 'ignore', 'inherit'] });
  return path;
}

function asRpm(tree: string): string {
  const specification = `Name: ${name}
Version: ${version}
Release: 1
Summary: ${summary}
License: Apache-2.0
URL: ${description.homepage}
BuildArch: noarch
Requires: systole >= ${version}

%description
${text.join('\n')}

%install
mkdir -p %{buildroot}
cp -a "$SYSTOLE_TREE"/. %{buildroot}/

%files
%defattr(-,root,root,-)
${home}

%post
${offer} offer
%preun
[ "$1" != 0 ] || ${offer} withdraw
%transfiletriggerpostun -- /usr/sbin
${offer} offer
`;
  buildRpm(tree, specification, out);
  return join(out, `${name}-${version}-1.noarch.rpm`);
}
