/**
 * An agent may append codes to the text of a report, as in `the disk has failed [code=disk-failed]`. Programs decide by the codes, and
 * operators see only the text. Both are in one value, so that they change together and earlier releases can still show it.
 */
const syntax = / ?\[code=([a-z-]+(?:,[a-z-]+)*)\]\s*$/u;

export function splitCodes(report: string): { readonly text: string; readonly codes?: readonly string[] } {
  const match = syntax.exec(report);
  return match?.[1] === undefined
    ? { text: report }
    : { text: report.slice(0, match.index), codes: match[1].split(',') };
}
