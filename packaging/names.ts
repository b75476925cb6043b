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
import { chmodSync, cpSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { copyright, description, version, writerTo } from './contents.ts';
import { buildDeb } from './dpkg-deb.ts';
import { readOptions } from './options.ts';
import { buildRpm } from './rpmbuild.ts';

const root = join(import.meta.dirname, '..');
const helpers = 'packages/ra/helpers';
const home = '/usr/lib/systole-pacemaker-names';
const offer = `${home}/offer-names`;
const name = 'systole-pacemaker-names';
const summary = 'Pacemaker-compatible commands for Systole';
const text = [
  'Provides crm_mon, crm_resource, corosync-quorumtool and related commands for a',
  'Systole cluster, so that existing scripts and monitoring keep working. Commands',
  'that an installed Pacemaker provides are not replaced.',
];

/** The public commands. Symbolic links and internal scripts are not exported. */
const programs = readdirSync(join(root, helpers), { withFileTypes: true })
  .filter((entry) => entry.isFile() && !/^(?:ask-daemon\.sh|socket-ask|systole-copies)$/.test(entry.name))
  .map((entry) => entry.name);

const options = readOptions();
const [format] = options.operands;
if (format !== 'debian' && format !== 'rpm')
  throw new Error('usage: node packaging/names.ts debian|rpm [--out DIRECTORY]');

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
  const write = writerTo(tree);
  write(`/usr/share/doc/${name}/copyright`, copyright);
  // The trigger runs postinst again whenever another package adds or removes a file in /usr/sbin.
  write('/DEBIAN/triggers', 'interest-noawait /usr/sbin\n');
  write('/DEBIAN/postinst', `#!/bin/sh\nset -e\nexec "$DPKG_ROOT${offer}" offer\n`, 0o755);
  write('/DEBIAN/prerm', `#!/bin/sh\nset -e\nexec "$DPKG_ROOT${offer}" withdraw\n`, 0o755);
  const relations = { Depends: `systole (>= ${version})` };
  return buildDeb(tree, { name, architecture: 'all', relations, summary, text }, options);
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
  return buildRpm(tree, { name, architecture: 'noarch', spec: specification }, options.out);
}
