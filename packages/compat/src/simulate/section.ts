/** A part of `crm_simulate`'s report, in both output formats. */
import type { XmlOutput } from '@systole/cib';
import { element } from '../call/result-xml.ts';
import { item, section } from '../monitor/list.ts';

export interface ReportSection {
  readonly lines: readonly string[];
  readonly xml: readonly XmlOutput[];
}

/** One line of a section, and the element that stands for it in XML. */
export type Entry = readonly [text: string, xml: XmlOutput];

/** The title is printed even if there are no entries. */
export function listSection(title: string, name: string, entries: readonly Entry[]): ReportSection {
  const items = entries.map(([text]) => item(text));
  const children = entries.map(([, xml]) => xml);
  return { lines: items.length === 0 ? [`${title}:`] : section(title, items), xml: [element(name, {}, children)] };
}

/**
 * With scores or utilization, Pacemaker prints plain lines, without titles, bullets or node list labels. Scripts select fields of
 * the score lines by position.
 */
export const flattened = (lines: readonly string[], keptTitle?: string): readonly string[] =>
  lines
    .filter((line) => line === keptTitle || !line.endsWith(':') || / (?:capacity|utilization on \S+):$/.test(line))
    .map((line) => line.replace(/^ +\* (?:(?:Remote|Guest)?(?:Online|OFFLINE): (?=\[))?/, ''));
