/** Collects the license notices of third-party software. A missing license file is an error. */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Plugin } from 'rolldown';

const licenseFile = /^(?:licen[sc]e|copying)\b/iu;
const attributionFile = /^(?:notice|third-party-licen[sc]es?)\b/iu;

/** One section of a LICENSES file: a heading with the SPDX expression, and the license files in `directory`. */
export function notice(name: string, license: string, directory: string): string {
  const files = readdirSync(directory).toSorted();
  if (!files.some((file) => licenseFile.test(file)))
    throw new Error(`cannot distribute ${name}: ${directory} has no license file; use a copy that includes one`);
  const texts = files
    .filter((file) => licenseFile.test(file) || attributionFile.test(file))
    .map((file) => readFileSync(join(directory, file), 'utf8').trimEnd());
  return `\n---- ${name} [${license}]\n\n${texts.join('\n\n')}\n`;
}

/** The notice of the npm package in `directory`. */
export function packageNotice(directory: string): string {
  const manifest = join(directory, 'package.json');
  const { name, license } = JSON.parse(readFileSync(manifest, 'utf8')) as { name: string; license?: unknown };
  if (typeof license !== 'string') throw new Error(`cannot distribute ${name}: ${manifest} declares no license`);
  return notice(name, license, directory);
}

/** The SPDX expression that covers all sections of a LICENSES file. */
export function licenseExpression(notices: string): string {
  const terms = [...notices.matchAll(/^---- \S+ \[(.+)\]$/gmu)].flatMap(([, license = '']) =>
    /\(| OR /u.test(license) ? [`(${license})`] : license.split(' AND '),
  );
  return [...new Set(terms)].toSorted().join(' AND ');
}

/**
 * Writes the notices of all npm packages in the bundles to `file`. All builds must share one instance of the plugin.
 * `others` are the directories of packages that are distributed although the bundler does not see them as modules.
 */
export function bundledLicenses(file: string, others: readonly string[]): Plugin {
  const directories = new Set(others);
  return {
    name: 'licenses',
    writeBundle: (_options, bundle) => {
      for (const id of Object.values(bundle).flatMap((output) => (output.type === 'chunk' ? output.moduleIds : []))) {
        const directory = /^.*\/node_modules\/(?:@[^/]+\/)?[^/]+/u.exec(id)?.[0];
        if (directory !== undefined) directories.add(directory);
      }
      const notices = new Set([...directories].map((directory) => packageNotice(directory)));
      const introduction = 'The licenses of Systole and of the software that it includes. See also NOTICE.\n';
      writeFileSync(file, [introduction, ...[...notices].toSorted()].join(''));
    },
  };
}
