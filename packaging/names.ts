/**
 * Builds the package `systole-pacemaker-names` and prints its path. The package provides Pacemaker's and Corosync's
 * commands in /usr/sbin for operators, scripts and monitoring. The main package has them only in a private directory,
 * for agents.
 *
 *   node packaging/names.ts debian|rpm [--out DIRECTORY]
 *
 * The package owns no file outside its own directory, so it can be installed alongside Pacemaker.
 * `packaging/names/offer-names` creates the links.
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
const summary = 'Pacemaker-compatible commands for Systole';
const text = [
  'Provides crm_mon, crm_resource, corosync-quorumtool and related commands for a Systole',
  'cluster, so that existing scripts and monitoring keep working. Commands that an',
  'installed Pacemaker provides are not replaced.',
];

/** The public commands. Symbolic links and internal scripts are not exported. */
const programs = readdirSync(join(root, helpers), { withFileTypes: true })
  .filter((entry) => entry.isFile() && !/^(?:ask-daemon\.sh|socket-ask)$/.test(entry.name))
  .map((entry) => entry.name);

const { values, positionals } = parseArgs({ options: { out: { type: 'string' } }, allowPositionals: true });
const [format] = positionals;
if (format !== 'debian' && format !== 'rpm')
  throw new Error('usage: node packaging/names.ts debian|rpm [--out DIRECTORY]');
const out = values.out ?? join(root, 'dist');

const work = mkdtempSync(join(tmpdir(), 'systole-names-'));
try {
  const tree = join(work, 'tree');
  mkdirSync(join(tree, home, 'sbin'), { recursive: true });
  for (const program of programs) {
    // A helper program finds its supporting scripts relative to $0, so it must be run by its real path.
    const wrapper = `#!/bin/sh\nexec /usr/lib/systole/${helpers}/${program} "$@"\n`;
    writeFileSync(join(tree, home, 'sbin', program), wrapper, { mode: 0o755 });
  }
  // Puppet runs crmsh by its absolute path.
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
  // The trigger runs postinst again whenever another package adds or removes a file in /usr/sbin.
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
