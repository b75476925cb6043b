/** Parts that the pages of services, resources and nodes share. */
import { ChartGantt, FileCog, Workflow } from 'lucide';
import type { JSX } from 'preact';
import { Icon } from '../components/icon.tsx';
import { Card } from '../components/layout.tsx';
import { Badge } from '../components/status.tsx';
import { Command } from '../components/text.tsx';
import { quoted } from '../model/form-lines.ts';
import type { Instance } from '../model/states.ts';
import { pathTo, urlOf } from '../router.ts';

export const InstanceRow = ({
  instance: { row, name, tone, label },
  note = row.within && `in ${row.within}`,
}: {
  readonly instance: Instance;
  readonly note?: string | undefined;
}): JSX.Element => (
  <li class="split">
    <span>
      <a href={pathTo('resource', name)}>{row.id}</a> <span class="muted">{note}</span>
    </span>
    <Badge tone={tone}>{label}</Badge>
  </li>
);

export const RelatedLinks = ({
  name,
  isResource = false,
}: {
  readonly name: string;
  readonly isResource?: boolean;
}): JSX.Element => (
  <Card title="Related">
    <div class="links">
      <a href={urlOf('/timeline', { about: name })}>
        <Icon of={ChartGantt} /> History of {name}
      </a>
      {isResource && (
        <a href={urlOf('/dependencies', { selected: name })}>
          <Icon of={Workflow} /> Dependencies of {name}
        </a>
      )}
      <a href={urlOf('/configuration', { find: name })}>
        <Icon of={FileCog} /> Configuration of {name}
      </a>
      <Command text={`systole explain ${quoted(name)}`} />
    </div>
  </Card>
);
