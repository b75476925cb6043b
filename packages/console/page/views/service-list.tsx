/** The services on the overview, with problems first. */
import type { ServiceRow } from '@systole/api';
import { describeAddresses, isRunning, serviceRemark } from '@systole/api/service-rows';
import type { JSX } from 'preact';
import { useCluster, useMayConfigure } from '../cluster.ts';
import { ShortList } from '../components/layout.tsx';
import { Badge, StatusIcon } from '../components/status.tsx';
import { Command } from '../components/text.tsx';
import { listOf } from '../format.ts';
import { byUrgency, nextRunOf, stateStyles } from '../model/services.ts';
import { pathTo } from '../router.ts';

export function ServiceList(): JSX.Element {
  const mayConfigure = useMayConfigure();
  const { services, isPartial } = useCluster().status;
  return (
    <section class="card service-list" aria-label="Services">
      {services.length === 0 && (
        <p class="muted">
          {isPartial === true ? (
            'Your roles give access to no services.'
          ) : (
            <>
              No services are configured.{' '}
              {mayConfigure ? (
                <a href="/edit-service">Add the first one.</a>
              ) : (
                <>
                  To add one, run on a node: <Command text="systole service add" />
                </>
              )}
            </>
          )}
        </p>
      )}
      <ShortList>
        {byUrgency(services).map((service) => (
          <ServiceLine key={service.name} service={service} />
        ))}
      </ShortList>
    </section>
  );
}

const chipsMax = 6;

/** On a phone, problems push the list off the first screen, so this summary precedes them. */
export function ServiceChips(): JSX.Element {
  const services = byUrgency(useCluster().status.services);
  const shown = services.filter(({ state }, index) => index < chipsMax || state === 'down');
  return (
    <div class="chips service-chips">
      {shown.map(({ name, state }) => (
        <a key={name} class={`chip ${stateStyles[state].tone}`} href={pathTo('resource', name)}>
          <StatusIcon tone={stateStyles[state].tone} />
          {name}
          {state !== 'healthy' && <small>{stateStyles[state].label.toLowerCase()}</small>}
        </a>
      ))}
    </div>
  );
}

function ServiceLine({ service }: { readonly service: ServiceRow }): JSX.Element {
  const { name, state, instances } = service;
  const { status, now } = useCluster();
  const nodes = instances.filter(isRunning).map(({ node }) => node);
  const job = status.jobs?.find((one) => one.name === name);
  const where = job === undefined ? nodes.length > 0 && `runs on ${listOf(nodes)}` : nextRunOf(job, now);
  return (
    <li class="service-line">
      <a href={pathTo('resource', name)}>{name}</a>
      <span>
        <Badge tone={stateStyles[state].tone}>{stateStyles[state].label}</Badge>
      </span>
      <span class="muted">{[where, serviceRemark(service)].filter(Boolean).join('; ')}</span>
      <span class="muted">{describeAddresses(service)}</span>
    </li>
  );
}
