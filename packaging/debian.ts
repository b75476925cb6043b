/**
 * `npm run package`: builds the Debian package and prints its path.
 *
 *   node packaging/debian.ts [--out DIRECTORY] [--quick]
 *
 * --quick skips compression, for tests.
 */
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { parseArgs } from 'node:util';
import { type Contents, description, withContents } from './contents.ts';

const { values } = parseArgs({ options: { out: { type: 'string' }, quick: { type: 'boolean', default: false } } });

const directories = { units: '/lib/systemd/system', zsh: '/usr/share/zsh/vendor-completions' };
const file = withContents(directories, (contents) => {
  control(contents);
  const { tree, version, architecture } = contents;
  const out = values.out ?? join(import.meta.dirname, '..', 'dist');
  const path = join(out, `systole_${version}_${architecture.debian}.deb`);
  const options = ['--root-owner-group', values.quick ? '-Znone' : '-Zxz'];
  execFileSync('dpkg-deb', [...options, '--build', tree, path], { stdio: ['ignore', 'ignore', 'inherit'] });
  return path;
});
process.stdout.write(`${file}\n`);

function control({ version, architecture, write }: Contents): void {
  const fields = {
    Package: 'systole',
    Version: version,
    Architecture: architecture.debian,
    Maintainer: 'The Systole authors <systole@users.noreply.github.com>',
    Section: 'admin',
    Priority: 'optional',
    Depends: 'libc6 (>= 2.28), libstdc++6, iproute2',
    Recommends: 'resource-agents, fence-agents, openssl',
    Suggests: 'ipvsadm',
    Homepage: description.homepage,
    Description: [description.summary, ...description.text].join('\n '),
  };
  write(
    '/DEBIAN/control',
    `${Object.entries(fields)
      .map((field) => field.join(': '))
      .join('\n')}\n`,
  );
  for (const script of ['postinst', 'prerm', 'postrm']) {
    write(`/DEBIAN/${script}`, readFileSync(join(import.meta.dirname, 'debian', script), 'utf8'), 0o755);
  }
}
