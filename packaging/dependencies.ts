/** Derives a package's dependencies on shared libraries from the native programs in it. */
import type { ElfFile } from './elf.ts';

const partOfGlibc = /^(?:ld-linux-.*|lib(?:c|dl|m|pthread|rt)\.so\.\d+)$/u;

/** The other libraries that official Node.js builds link, which every supported distribution has, and their Debian packages. */
const debianPackages: Readonly<Record<string, string>> = {
  'libatomic.so.1': 'libatomic1',
  'libgcc_s.so.1': 'libgcc-s1',
  'libstdc++.so.6': 'libstdc++6',
};

/** The dependencies in the syntax of each package format. */
export function libraryDependencies(files: readonly ElfFile[]): Record<'debian' | 'rpm', readonly string[]> {
  const needed = new Map<string, string>();
  for (const { path, libraries } of files)
    for (const library of libraries.filter((name) => !partOfGlibc.test(name)).toSorted()) {
      const debian = debianPackages[library];
      if (debian === undefined)
        throw new Error(`${path} links ${library}, which other machines may lack; use a Node.js build from nodejs.org`);
      needed.set(library, debian);
    }
  const glibc = files
    .flatMap(({ glibcVersions }) => glibcVersions)
    .toSorted(new Intl.Collator('en', { numeric: true }).compare)
    .at(-1);
  if (glibc === undefined) throw new Error('Node.js is not linked against glibc; use a build from nodejs.org');
  return {
    debian: [`libc6 (>= ${glibc})`, ...needed.values()],
    rpm: [`libc.so.6(GLIBC_${glibc})(64bit)`, ...needed.keys().map((library) => `${library}()(64bit)`)],
  };
}
