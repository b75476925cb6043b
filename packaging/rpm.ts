/**
 * `npm run package:rpm`: builds the RPM for Fedora, RHEL and SUSE, and prints its path. Requires rpmbuild.
 *
 *   node packaging/rpm.ts [--node PATH] [--out DIRECTORY] [--quick]
 */
import { cpSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { description, needrestartFile, version, withContents } from './contents.ts';
import { libraryDependencies } from './dependencies.ts';
import { licenseExpression } from './licenses.ts';
import { readOptions } from './options.ts';
import { buildRpm } from './rpmbuild.ts';
import { runtimeOf } from './runtime.ts';

const { node, out, isQuick } = readOptions();
const runtime = runtimeOf(node);

const licenseDirectory = '/usr/share/licenses/systole';
const directories = { units: '/usr/lib/systemd/system', zsh: '/usr/share/zsh/site-functions' };
const file = withContents(runtime, directories, (tree) => {
  cpSync(join(import.meta.dirname, 'selinux'), join(tree, 'usr/lib/systole/selinux'), { recursive: true });
  // Minimal installations omit the documentation, but keep files that are marked as licenses.
  for (const name of ['LICENSES', 'NOTICE'])
    cpSync(join(tree, 'usr/share/doc/systole', name), join(tree, licenseDirectory, name));
  const license = licenseExpression(readFileSync(join(tree, licenseDirectory, 'LICENSES'), 'utf8'));
  return buildRpm(tree, { name: 'systole', architecture: runtime.architecture.rpm, spec: specification(license) }, out);
});
process.stdout.write(`${file}\n`);

function specification(license: string): string {
  const script = (name: string): string => readFileSync(join(import.meta.dirname, 'rpm', name), 'utf8');
  return `Name: systole
Version: ${version}
Release: 1
Summary: ${description.summary}
License: ${license}
URL: ${description.homepage}
# Scripts and examples must not add dependencies, and the bundled Node.js must not be stripped.
AutoReqProv: no
Requires: ${libraryDependencies(runtime.files).rpm.join(', ')}, (iproute or iproute2)
Recommends: resource-agents, fence-agents, gawk, openssl
%global _binary_payload ${isQuick ? 'w0.gzdio' : 'w7.xzdio'}
%global debug_package %{nil}
%global __os_install_post %{nil}

%description
${description.text.join('\n')}

%install
mkdir -p %{buildroot}
cp -a "$SYSTOLE_TREE"/. %{buildroot}/

%files
%defattr(-,root,root,-)
%config(noreplace) ${needrestartFile}
/usr/bin/*
/usr/lib/systole
/usr/lib/systemd/system/*
/usr/share/systole
/usr/share/bash-completion/completions/systole
/usr/share/zsh/site-functions/_systole
/usr/share/fish/vendor_completions.d/systole.fish
%license ${licenseDirectory}
%doc /usr/share/doc/systole
%doc /usr/share/man/man*/systole*

%post
${script('post')}
%triggerin -- selinux-policy-targeted
/usr/lib/systole/selinux/module install || :
%preun
${script('preun')}
%postun
${script('postun')}`;
}
