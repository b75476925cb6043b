/** Referential integrity of a configuration: ids are unique, and every reference has a target. */
import type { Configuration } from '../model/configuration.ts';
import type { Resource } from '../model/resources.ts';
import { membersOf } from '../configuration/primitives.ts';
import { namedResources } from '../configuration/named-resources.ts';

/** A validation problem and its location, such as `configuration.resources[3].agent`. */
export interface Problem {
  readonly path: string;
  readonly message: string;
  /** How to fix it. */
  readonly advice?: string;
}

export function checkReferences(configuration: Configuration): readonly Problem[] {
  const problems: Problem[] = [];
  const resources = new Set<string>();
  const templates = new Set<string>();
  const owners = new Map<string, string>();

  const claim = (id: string, path: string): void => {
    const owner = owners.get(id);
    if (owner !== undefined)
      problems.push({ path, message: `the id "${id}" is already used by ${owner}; ids must be unique` });
    else owners.set(id, path);
  };

  for (const { path, resource } of walk(configuration.resources)) {
    claim(resource.id, path);
    (resource.kind === 'template' ? templates : resources).add(resource.id);
  }
  for (const node of configuration.nodes) claimNode(node.id, problems, owners);
  for (const tag of configuration.tags) claim(tag.id, `tags[${tag.id}]`);
  for (const constraint of configuration.constraints) claim(constraint.id, `constraints[${constraint.id}]`);
  for (const alert of configuration.alerts) claim(alert.id, `alerts[${alert.id}]`);

  for (const { path, resource } of walk(configuration.resources)) {
    problems.push(...checkAgentOrTemplate(resource, path, templates));
  }
  const tags = new Set(configuration.tags.map((tag) => tag.id));
  for (const constraint of configuration.constraints) {
    for (const id of namedResources(constraint)) {
      if (resources.has(id) || templates.has(id) || tags.has(id)) continue;
      problems.push({
        path: `constraints[${constraint.id}]`,
        message: `there is no resource, template or tag "${id}"`,
        advice: 'correct the name, or delete the constraint together with the resource',
      });
    }
  }
  const roles = new Set(configuration.acls.roles.map((role) => role.id));
  for (const subject of [...configuration.acls.targets, ...configuration.acls.groups]) {
    for (const id of subject.roles) {
      if (!roles.has(id)) problems.push({ path: `acls[${subject.id}]`, message: `there is no role "${id}"` });
    }
  }
  return problems;
}

/** A node may share its id with a resource, as a guest node does, but not with another node. */
function claimNode(id: string, problems: Problem[], owners: Map<string, string>): void {
  const key = `node ${id}`;
  if (owners.has(key))
    problems.push({ path: `nodes[${id}]`, message: `the id "${id}" is already used by another node` });
  owners.set(key, `nodes[${id}]`);
}

function checkAgentOrTemplate(resource: Resource, path: string, templates: ReadonlySet<string>): readonly Problem[] {
  if (resource.kind !== 'primitive') return [];
  if ((resource.agent === undefined) === (resource.template === undefined)) {
    return [{ path, message: 'a primitive needs either an agent or a template, but not both' }];
  }
  if (resource.template !== undefined && !templates.has(resource.template)) {
    return [{ path, message: `there is no template "${resource.template}"` }];
  }
  return [];
}

/** All resources at any depth, each with its path. */
function* walk(resources: readonly Resource[], prefix = 'resources'): Generator<{ path: string; resource: Resource }> {
  for (const resource of resources) {
    const path = `${prefix}[${resource.id}]`;
    yield { path, resource };
    yield* walk(membersOf(resource), path);
  }
}
