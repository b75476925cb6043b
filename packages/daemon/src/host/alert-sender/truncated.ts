/** Shortens a text to a receiver's limit, without cutting a surrogate pair in half. */
export const truncated = (text: string, max: number): string =>
  text.length <= max ? text : `${text.slice(0, max - 1).replace(/[\uD800-\uDBFF]$/, '')}…`;
