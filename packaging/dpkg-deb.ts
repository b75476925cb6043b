/** Runs `dpkg-deb` on a staging directory, after adding the files that Debian's policy requires of every package. */
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join, relative } from 'node:path';
import { gzipSync } from 'node:zlib';
import { description, normalizeModes, release, version, writerTo } from './contents.ts';
import type { Options } from './options.ts';

const maintainer = 'The Systole authors <systole@users.noreply.github.com>';

export interface DebianPackage {
  readonly name: string;
  readonly architecture: string;
  /** Depends, Recommends and Suggests. */
  readonly relations: Readonly<Record<string, string>>;
  readonly summary: string;
  readonly text: readonly string[];
}

/** @returns the package's path. */
export function buildDeb(tree: string, about: DebianPackage, { out, isQuick }: Options): string {
  const { name, architecture } = about;
  const write = writerTo(tree);
  write(`/usr/share/doc/${name}/changelog.gz`, gzipSync(changelog(name), { level: 9 }));
  const files = readdirSync(tree, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => relative(tree, join(entry.parentPath, entry.name)))
    .filter((path) => !path.startsWith('DEBIAN/'))
    .toSorted();
  const md5 = (path: string): string =>
    createHash('md5')
      .update(readFileSync(join(tree, path)))
      .digest('hex');
  write('/DEBIAN/md5sums', files.map((path) => `${md5(path)}  ${path}\n`).join(''));
  const fields = {
    Package: name,
    Version: version,
    Architecture: architecture,
    Maintainer: maintainer,
    'Installed-Size': files.reduce((sum, path) => sum + Math.ceil(statSync(join(tree, path)).size / 1024), 0),
    Section: 'admin',
    Priority: 'optional',
    ...about.relations,
    Homepage: description.homepage,
    Description: [about.summary, ...about.text].join('\n '),
  };
  const lines = Object.entries(fields).map((field) => `${field.join(': ')}\n`);
  write('/DEBIAN/control', lines.join(''));
  normalizeModes(tree);
  const path = join(out, `${name}_${release}_${architecture}.deb`);
  execFileSync('dpkg-deb', ['--root-owner-group', isQuick ? '-Znone' : '-Zxz', '--build', tree, path], {
    stdio: ['ignore', 'ignore', 'inherit'],
  });
  return path;
}

const changelog = (name: string): string => `${name} (${version}) unstable; urgency=medium

  * See /usr/share/doc/systole/CHANGELOG.md.

 -- ${maintainer}  ${new Date().toUTCString().replace('GMT', '+0000')}
`;
