/**
 * `npm run package`: builds the Debian package and prints its path.
 *
 *   node packaging/debian.ts [--node PATH] [--out DIRECTORY] [--quick]
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { description, needrestartFile, withContents, writerTo } from './contents.ts';
import { libraryDependencies } from './dependencies.ts';
import { buildDeb } from './dpkg-deb.ts';
import { readOptions } from './options.ts';
import { runtimeOf } from './runtime.ts';

const options = readOptions();
const runtime = runtimeOf(options.node);
const source = (name: string): string => readFileSync(join(import.meta.dirname, 'debian', name), 'utf8');

const directories = { units: '/lib/systemd/system', zsh: '/usr/share/zsh/vendor-completions' };
const file = withContents(runtime, directories, (tree) => {
  const write = writerTo(tree);
  write('/DEBIAN/conffiles', `${needrestartFile}\n`);
  for (const script of ['postinst', 'prerm', 'postrm']) write(`/DEBIAN/${script}`, source(script), 0o755);
  write('/usr/share/lintian/overrides/systole', source('lintian-overrides'));
  const relations = {
    Depends: [...libraryDependencies(runtime.files).debian, 'iproute2', 'passwd'].join(', '),
    Recommends: 'resource-agents, fence-agents, openssl',
    Suggests: 'drbd-utils, ipvsadm',
  };
  const { summary, text } = description;
  return buildDeb(
    tree,
    { name: 'systole', architecture: runtime.architecture.debian, relations, summary, text },
    options,
  );
});
process.stdout.write(`${file}\n`);
