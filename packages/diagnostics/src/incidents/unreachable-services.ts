/** The incident for a service that is running, but serves no client at its floating address. */
import type { Incident } from '@systole/api';
import { instruction } from './phrases.ts';
import { type Situation, summaryOf } from './situation.ts';

export const unreachableServices = (situation: Situation): readonly Incident[] =>
  situation
    .claimFindings(({ code }) => code === 'service.unreachable')
    .map((finding) => ({
      ...summaryOf([finding]),
      key: `clients ${finding.about.resource}`,
      level: 'down',
      title: finding.text,
      details: finding.cause === undefined ? [] : [finding.cause],
      next: instruction(finding.advice ?? ''),
    }));
