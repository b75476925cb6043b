/** How a database's primitive stores the option `settings`: `NAME=VALUE` words in shell syntax. */
import { byCodeUnit, sh } from '@systole/kernel';
import { shellWords } from '../secret-values/words.ts';

export type ServerSettings = Readonly<Record<string, string>>;

export const formatServerSettings = (settings: ServerSettings): string =>
  Object.entries(settings)
    .toSorted(([a], [b]) => byCodeUnit(a, b))
    .map(([name, value]) => `${name}=${sh`${value}`}`)
    .join(' ');

export const parseServerSettings = (text = ''): ServerSettings =>
  Object.fromEntries(
    shellWords(text).flatMap((word) => {
      const [, name, value = ''] = /^([\w.-]+)=(.*)$/su.exec(word) ?? [];
      return name === undefined ? [] : [[name, value] as const];
    }),
  );
