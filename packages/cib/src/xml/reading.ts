/**
 * What every part of the importer shares: reading attributes with their types, noting what is not understood, and
 * giving up with a place. Nothing is dropped without a note; nothing that has no meaning stops an import, except
 * where leaving it out would change what the cluster does (a resource without an id, a constraint without one).
 */
import { nearest } from '@systole/kernel';
import type { Role } from '../model/attributes.ts';
import { parseBoolean } from '../model/boolean.ts';
import { parseScore, type Score } from '../model/score.ts';
import type { Element } from './element.ts';

/** Something that the operator should know about an import. */
export interface Note {
  /** `upgraded`: written in an older way, and rewritten; `ignored`: not understood, or without effect, and left out. */
  readonly kind: 'upgraded' | 'ignored';
  /** From 1; 0 if the place is not known. */
  readonly line: number;
  /** `<primitive id="web">` */
  readonly element: string;
  readonly message: string;
}

/** Thrown inside the importer only; `importCib` turns it into a result. */
export class Unreadable extends Error {
  readonly line: number;
  constructor(message: string, line: number) {
    super(message);
    this.line = line;
  }
}

const roles: Readonly<Record<string, Role>> = {
  stopped: 'Stopped',
  started: 'Started',
  promoted: 'Promoted',
  master: 'Promoted',
  unpromoted: 'Unpromoted',
  slave: 'Unpromoted',
};

/** Reads a role, in any case, by its present or older name (Master, Slave). */
export const parseRole = (text: string): Role | undefined => roles[text.trim().toLowerCase()];

const integerForm = /^\s*[+-]?\d{1,15}\s*$/;
const parseInteger = (text: string): number | undefined => (integerForm.test(text) ? Number(text) : undefined);

/** Something that was left out of an import, and that Pacemaker's schema would have refused. */
export interface Mistake {
  readonly text: string;
  readonly advice: string;
}

export class Reading {
  readonly notes: Note[] = [];
  /** Each has a note as well. An import tolerates them; an edit of a CIB does not. */
  readonly mistakes: Mistake[] = [];

  /** Notes a value that is left out because it is invalid. */
  invalid(element: Element, message: string, advice: string, outcome = ''): void {
    this.note('ignored', element, message + outcome);
    this.mistakes.push({ text: `${describe(element)}: ${message}`, advice });
  }

  note(kind: Note['kind'], element: Element, message: string): void {
    this.notes.push({ kind, line: element.line, element: describe(element), message });
  }

  /** Notes attributes and text of an element that this importer has no place for. */
  known(element: Element, names: ReadonlySet<string>): void {
    for (const name in element.attributes) {
      if (names.has(name)) continue;
      const message = `attribute ${name}="${element.attributes[name]}" is not known here`;
      // Later schemas of Pacemaker have more attributes, so only a near miss is certain to be a mistake.
      const near = nearest(name, names);
      if (near === undefined) this.note('ignored', element, message);
      else this.invalid(element, message, `did you mean ${near}?`);
    }
    if (element.text !== '') this.note('ignored', element, `text has no meaning here: "${element.text.slice(0, 40)}"`);
  }

  unknownChild(parent: Element, child: Element): void {
    const message = `<${child.name}> has no meaning inside <${parent.name}>`;
    this.invalid(child, message, 'check its spelling and where it belongs');
  }

  /** @throws Unreadable if the attribute is missing or empty. */
  required(element: Element, name: string): string {
    const value = element.attributes[name];
    if (value === undefined || value === '') throw new Unreadable(`${describe(element)} lacks "${name}"`, element.line);
    return value;
  }

  score(element: Element, name = 'score'): Score | undefined {
    return this.#parsed(element, name, parseScore, 'a score (a whole number, INFINITY or -INFINITY)');
  }

  boolean(element: Element, name: string): boolean | undefined {
    return this.#parsed(element, name, parseBoolean, 'true or false');
  }

  role(element: Element, name: string): Role | undefined {
    return this.#parsed(element, name, parseRole, 'a role (Started, Stopped, Promoted or Unpromoted)');
  }

  /** A whole number, or undefined (with a note, if there was something else). */
  integer(element: Element, name: string): number | undefined {
    return this.#parsed(element, name, parseInteger, 'a whole number');
  }

  word<const Word extends string>(element: Element, name: string, words: readonly Word[]): Word | undefined {
    const read = (text: string): Word | undefined => {
      const wanted = text.trim().toLowerCase();
      return words.find((word) => word.toLowerCase() === wanted);
    };
    return this.#parsed(element, name, read, `one of ${words.join(', ')}`);
  }

  #parsed<T>(element: Element, name: string, parse: (text: string) => T | undefined, wanted: string): T | undefined {
    const text = element.attributes[name];
    if (text === undefined) return undefined;
    const value = parse(text);
    if (value === undefined)
      this.invalid(element, `${name}="${text}" is not ${wanted}`, `correct ${name}`, '; left out');
    return value;
  }
}

/** `<primitive id="web">`, for messages. */
export function describe(element: Element): string {
  for (const name of ['id', 'id-ref', 'uname', 'name']) {
    const value = element.attributes[name];
    if (value !== undefined) return `<${element.name} ${name}="${value.slice(0, 80)}">`;
  }
  return `<${element.name}>`;
}

/** `{ [key]: value }`, or nothing if there is no value: for optional properties. */
export const maybe = <Key extends string, Value>(key: Key, value: Value | undefined): { readonly [K in Key]?: Value } =>
  value === undefined ? {} : ({ [key]: value } as { readonly [K in Key]?: Value });

/** Comments of the shell begin with `#`; what other programs wrote into a document is kept the same way. */
export function commentsOf(element: Element): { comments?: readonly string[] } {
  if (element.comments.length === 0) return {};
  return { comments: element.comments.map((text) => text.replace(/^#\s?/, '')) };
}

/** All attributes but the named ones, or nothing. */
export function otherAttributes(
  element: Element,
  named: ReadonlySet<string>,
): { other?: Readonly<Record<string, string>> } {
  let other: Record<string, string> | undefined;
  for (const name in element.attributes) {
    if (!named.has(name)) (other ??= {})[name] = element.attributes[name] ?? '';
  }
  return other === undefined ? {} : { other };
}
