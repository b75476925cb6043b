/**
 * Selects the sections that `crm_mon` prints, from the format's defaults, the section options, `--include` and
 * `--exclude`.
 */
import { fail, ok, type Result } from '@systole/kernel';
import type { Arguments } from '../call/arguments.ts';

const summary = ['stack', 'dc', 'times', 'counts', 'maint-mode'] as const;
const fencing = ['fencing-failed', 'fencing-pending', 'fencing-succeeded'] as const;
const lists = ['nodes', 'resources', 'attributes', 'failcounts', 'operations', 'failures', 'tickets', 'bans'] as const;

export type Section = 'options' | (typeof summary)[number] | (typeof fencing)[number] | (typeof lists)[number];

const everySection: readonly Section[] = [...summary, 'options', ...lists, ...fencing];

const named: ReadonlyMap<string, readonly Section[]> = new Map<string, readonly Section[]>([
  ...everySection.map((section) => [section, [section]] as const),
  ['summary', summary],
  ['fencing', fencing],
]);

export type Format = 'text' | 'xml';

/** In text, `--include=all` leaves out the cluster options. */
const allSectionsOf = (format: Format): readonly Section[] =>
  format === 'xml' ? everySection : everySection.filter((section) => section !== 'options');

const defaultSectionsOf = (format: Format): readonly Section[] =>
  format === 'xml' ? everySection : [...summary, 'nodes', 'resources', 'failures'];

/** The sections for each level of `--fence-history`. */
const fencingLevels: Readonly<Record<string, readonly Section[]>> = {
  '0': [],
  '1': ['fencing-failed', 'fencing-pending'],
  '2': fencing,
  '3': fencing,
};

export interface Selection {
  readonly sections: ReadonlySet<Section>;
  /** Only bans whose id starts with this prefix are listed. */
  readonly banPrefix: string;
  /** List every fencing event, not only the latest of each kind. */
  readonly isFullHistory: boolean;
}

/** Section options are applied first, then `--include` and `--exclude` from left to right. */
export function chooseSections(args: Arguments, format: Format): Result<Selection, string> {
  const sections = new Set<Section>(defaultSectionsOf(format));
  let banPrefix = args.value('bans') ?? '';
  const change = (names: readonly Section[], isWanted: boolean): void => {
    for (const name of names) {
      if (isWanted) sections.add(name);
      else sections.delete(name);
    }
  };
  if (format === 'text') change(['fencing-failed', 'fencing-pending'], true);
  for (const [option, section] of [
    ['attributes', 'attributes'],
    ['failures', 'failcounts'],
    ['operations', 'operations'],
    ['timing', 'operations'],
    ['tickets', 'tickets'],
    ['bans', 'bans'],
  ] as const) {
    if (args.has(option)) change([section], true);
  }
  if (args.has('noHeaders')) change(summary, false);
  const level = args.value('fencing');
  if (args.has('fencing')) {
    const chosen = level === undefined ? fencing : fencingLevels[level];
    if (chosen === undefined) return fail(`--fence-history must be 0, 1, 2 or 3, not "${level ?? ''}"`);
    change(fencing, false);
    change(chosen, true);
  }
  for (const { name: option, value = '' } of args.inOrder(['include', 'exclude'])) {
    for (const word of value.split(',')) {
      const known = named.get(word.toLowerCase());
      const isWanted = option === 'include';
      if (word === 'all' || word === 'none') {
        sections.clear();
        if ((word === 'all') === isWanted) change(allSectionsOf(format), true);
      } else if (isWanted && /^defaults?$/.test(word)) {
        change(defaultSectionsOf(format), true);
      } else if (isWanted && word.startsWith('bans:')) {
        banPrefix = word.slice('bans:'.length);
        change(['bans'], true);
      } else if (known === undefined) {
        return fail(`--${option}: unknown section "${word}"; use all, none, ${[...named.keys()].join(', ')}`);
      } else {
        change(known, isWanted);
      }
    }
  }
  return ok({ sections, banPrefix, isFullHistory: level === '3' });
}
