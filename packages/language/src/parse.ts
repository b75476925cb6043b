/** Parses a statement into the items that it defines. */
import type { Item } from './items.ts';
import type { Place } from './problem.ts';
import { placeOf, type Statement } from './words.ts';

export interface ParseOptions {
  readonly mode: Mode;
  /** Returns the known node names. Called only if the statement needs them. */
  readonly nodes: () => readonly string[];
}

type Parse = (cursor: Cursor, options: ParseOptions) => Item | readonly Item[];

export const definitionWords: readonly string[] = undefined as never; // REWRITE

export function parseDefinition(statement: Statement, options: ParseOptions): readonly Item[] { throw new Error('REWRITE'); }
