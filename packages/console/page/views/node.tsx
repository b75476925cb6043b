/** One node: how it is, what runs there and what is kept away, its links, and in what it differs from the others. */
import type { NodeRow } from '@systole/api';
import { type ConsoleStatus, consoleRoutes, type NodeFacts, type Why } from '@systole/api/console';
import type { JSX } from 'preact';
import { pathTo } from '../place.ts';
import { Act, ActByLine } from './act.tsx';
import { Columns, Folded, Heading, More, Sign, useAnswer, useStateVersion } from './common.tsx';
import { nameOf, nodeState, stateOf, toneOf } from './resources.tsx';
import { Troubles } from './troubles.tsx';

interface Properties {
  readonly name: string;
  readonly status: ConsoleStatus;
  readonly now: number;
}

export function Node({ name, status, now }: Properties): JSX.Element {
  const row = status.nodes.find((node) => node.name === name);
  const here = status.resources.filter(({ nodes }) => nodes.includes(name));
  const own = status.troubles.filter(({ about }) => about.node === name);
  const version = useStateVersion(status);
  const why = useAnswer<Why>(`${consoleRoutes.why}?about=${encodeURIComponent(name)}`, version);
  const facts = useAnswer<NodeFacts>(`${consoleRoutes.node}?name=${encodeURIComponent(name)}`, version);
  const away = (why.answer?.node?.resources ?? []).filter(
    ([resource = '']) => !here.some(({ id }) => nameOf(id) === nameOf(resource)),
  );
  return (
    <>
      <Heading>{name}</Heading>
      {row === undefined ? (
        <p>The cluster has no node of that name.</p>
      ) : (
        <>
          <p class="state">
            <Sign tone={nodeState(row).tone} /> {nodeState(row).text}
          </p>
          {own.length > 0 && <Troubles troubles={own} now={now} here={name} />}
          <Actions row={row} />
        </>
      )}
      <h2>Runs here</h2>
      {here.length === 0 ? (
        <p>Nothing.</p>
      ) : (
        <Folded>
          {here.map((resource) => (
            <li key={resource.id}>
              <Sign tone={toneOf(resource)} /> <a href={pathTo('resource', nameOf(resource.id))}>{resource.id}</a>{' '}
              <span class="quiet">{stateOf(resource)}</span>
            </li>
          ))}
        </Folded>
      )}
      {away.length > 0 && (
        <>
          <h2>Not here</h2>
          <Folded>
            {away.map(([resource = '', place, ...more]) => (
              <li key={resource}>
                <a href={pathTo('resource', nameOf(resource))}>{resource}</a> {place}
                <div class="quiet">{more.join('; ')}</div>
              </li>
            ))}
          </Folded>
        </>
      )}
      {why.problem !== undefined && <p class="quiet">{why.problem}</p>}
      {(facts.answer?.links.length ?? 0) > 0 && (
        <>
          <h2>Links</h2>
          <table>
            <Columns names={['To', 'Link', 'State', 'Round trip']} />
            <tbody>
              {facts.answer?.links.map(({ peer, link, isUp, rttMs, loss }) => (
                <tr key={`${peer} ${link}`}>
                  <th scope="row">{peer}</th>
                  <td>{link}</td>
                  <td>
                    <Sign tone={isUp ? 'good' : 'bad'} /> {isUp ? 'up' : 'down'}
                    {loss > 0 && `, ${Math.round(loss * 100)} % lost`}
                  </td>
                  <td>{rttMs === undefined ? '' : `${rttMs.toFixed(1)} ms`}</td>
                </tr>
              ))}
            </tbody>
          </table>
        </>
      )}
      {(facts.answer?.unlike.length ?? 0) > 0 && (
        <>
          <h2>Unlike the others</h2>
          <ul>
            {facts.answer?.unlike.map((one) => (
              <li key={one.name}>
                {one.name}: {one.here}; others {one.others}
              </li>
            ))}
          </ul>
        </>
      )}
      <More name={name} />
    </>
  );
}

const Actions = ({ row: { name, state, standby, maintenance } }: { readonly row: NodeRow }): JSX.Element => (
  <p class="acts">
    {standby === true ? (
      <ActByLine label={`Bring ${name} back…`} line={`node online ${name}`} />
    ) : (
      <ActByLine label={`Put ${name} in standby…`} line={`node standby ${name}`} />
    )}
    {maintenance === true ? (
      <ActByLine label={`End maintenance of ${name}…`} line={`node ready ${name}`} />
    ) : (
      <ActByLine label={`Put ${name} in maintenance…`} line={`node maintenance ${name}`} />
    )}
    {state === 'offline' ? (
      <Act label={`Switch ${name} on…`} draft={{ act: 'fence', node: name, action: 'on' }} />
    ) : (
      <Act label={`Fence ${name}…`} draft={{ act: 'fence', node: name, action: 'reboot' }} />
    )}
    {state === 'online' && <Act label={`What if ${name} dies?`} draft={{ whatIf: { nodesFailed: [name] } }} />}
  </p>
);
