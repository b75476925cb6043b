/** The edits that a change to the CIB consists of. */

/** A JSON value without null. */
export type Json = string | number | boolean | readonly Json[] | { readonly [key: string]: Json };

/** A path from the CIB's root. Each step is a field name or the id of a list element. */
export type Path = readonly (string | { readonly id: string })[];

export type Edit =
  /** Adds or changes a field or, without `after`, removes it. */
  | { readonly type: 'set'; readonly path: Path; readonly before?: Json; readonly after?: Json }
  /** Inserts an element into the list at `path`, after the element with the id `behind` or else at the front. */
  | { readonly type: 'insert'; readonly path: Path; readonly behind?: string; readonly value: Json }
  /** Removes an element from the list at `path`. `behind` records its predecessor, for undoing the removal. */
  | { readonly type: 'remove'; readonly path: Path; readonly behind?: string; readonly value: Json };
