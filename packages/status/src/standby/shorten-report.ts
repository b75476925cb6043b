/** Shortens a member's standby report that does not fit into one message, at the expense of as few resources as possible. */
import type { StandbyReport, StandbyResult } from '@systole/api';

const fileCount = ({ files = [], referencedFiles = [] }: StandbyResult): number =>
  files.length + referencedFiles.length;

/** Replaces the longest list of files with a failure. Undefined if no list is left. */
export function withoutLongestFileList(report: StandbyReport): StandbyReport | undefined {
  const [longest] = report.results.toSorted((a, b) => fileCount(b) - fileCount(a));
  if (longest === undefined || fileCount(longest) === 0) return undefined;
  const { files: _files, referencedFiles: _referencedFiles, ...rest } = longest;
  const text = `the node has too many files to report, and this resource has the most (${fileCount(longest)})`;
  const shortened: StandbyResult = { ...rest, failure: { kind: 'unreadable', text } };
  return { ...report, results: report.results.map((result) => (result === longest ? shortened : result)) };
}
