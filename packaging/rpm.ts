/**
 * `npm run package:rpm`: builds the RPM for Fedora, RHEL and SUSE, and prints its path. Requires rpmbuild.
 *
 *   node packaging/rpm.ts [--out DIRECTORY] [--quick]
 *
 * --quick skips compression, for tests.
 */
import { cpSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { parseArgs } from 'node:util';
import { type Contents, description, withContents } from './contents.ts';
import { buildRpm } from './rpmbuild.ts';

const { values } = parseArgs({ options: { out: { type: 'string' }, quick: { type: 'boolean', default: false } } });
const release = '1';

const directories = { units: '/usr/lib/systemd/system', zsh: '/usr/share/zsh/site-functions' };
const file = withContents(directories, (contents) => {
  const { tree, version, architecture } = contents;
  cpSync(join(import.meta.dirname, 'selinux'), join(tree, 'usr/lib/systole/selinux'), { recursive: true });
  const out = values.out ?? join(import.meta.dirname, '..', 'dist');
  buildRpm(tree, specification(contents), out, ['--target', `${architecture.rpm}-linux`]);
  return join(out, `systole-${version}-${release}.${architecture.rpm}.rpm`);
});
process.stdout.write(`${file}\n`);

function specification({ version }: Contents): string {
  const script = (name: string): string => readFileSync(join(import.meta.dirname, 'rpm', name), 'utf8');
  return `Name: systole
Version: ${version}
Release: ${release}
Summary: ${description.summary}
License: Apache-2.0
URL: ${description.homepage}
# Node.js and its modules are bundled: do not derive dependencies from them, and do not strip them.
AutoReqProv: no
Requires: libc.so.6(GLIBC_2.28)(64bit), libstdc++.so.6()(64bit), (iproute or iproute2)
Recommends: resource-agents, fence-agents, openssl
%global _binary_payload ${values.quick ? 'w0.gzdio' : 'w7.xzdio'}
%global debug_package %{nil}
%global __os_install_post %{nil}

%description
${description.text.join('\n')}

%install
mkdir -p %{buildroot}
cp -a "$SYSTOLE_TREE"/. %{buildroot}/

%files
%defattr(-,root,root,-)
/usr/bin/*
/usr/lib/systole
/usr/lib/systemd/system/*
/usr/share/systole
/usr/share/bash-completion/completions/systole
/usr/share/zsh/site-functions/_systole
/usr/share/fish/vendor_completions.d/systole.fish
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
