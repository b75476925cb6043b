/** The "Transition Summary" of `crm_simulate`: one line for each node action and for each resource that changes. */
import { type Change, type Decision, summarize } from '@systole/pe';
import { element } from '../call/result-xml.ts';
import { type Entry, listSection, type ReportSection } from './section.ts';

export const summaryTitle = undefined as never; // REWRITE

export function summarySection(decision: Decision): ReportSection { throw new Error('REWRITE'); }
