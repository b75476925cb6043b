/** The recipes fit into one cluster, and none of their parameters is ignored. */
import { emptyConfiguration } from '@systole/cib';
import { expect, test } from 'vitest';
import { withRecipe } from '../src/recipes/explicit-settings.ts';
import { fill, type Parameter, readParameters, type Recipe } from '../src/recipes/recipe.ts';
import { recipes } from '../src/recipes/recipes.ts';

const samples = {
  id: 'one',
  boolean: 'false',
  address: '10.0.0.9',
  number: '77',
  duration: '77s',
  path: '/one',
  pathWithSpaces: '/one',
};
const sample = ({ name, kind = 'name' }: Parameter): string =>
  `${name}=${(samples as Readonly<Record<string, string>>)[kind] ?? 'one'}`;

/** With the required parameters, and these others. */
function textOf(recipe: Recipe, names: readonly string[] = [], ...words: readonly string[]): string {
  const { parameters, oneOf = [] } = recipe;
  const wanted = oneOf.some((name) => names.includes(name)) ? names : [...names, ...oneOf.slice(0, 1)];
  const given = parameters.filter(
    ({ name, fallback, isOptional }) => wanted.includes(name) || (fallback ?? isOptional) === undefined,
  );
  return fill(recipe, readParameters(recipe, [...given.map(sample), ...words]));
}

const services = recipes.filter(({ parameters }) => parameters.some(({ name }) => name === 'id'));
const together = (texts: readonly string[]) =>
  texts.reduce((base, text) => withRecipe(base, 'recipe', text), emptyConfiguration);

test('all recipes work in one cluster with their default names', () => {
  // Both are a service named web.
  const distinct = services.filter(({ name }) => name !== 'web-server');
  expect(() => together(distinct.map((recipe) => textOf(recipe, ['ip'])))).not.toThrow();
});

test.for(services)('$name can be used twice with only another name', (recipe) => {
  const resource = recipe.name === 'drbd' ? ['resource=two'] : [];
  expect(() => together([textOf(recipe, ['ip']), textOf(recipe, ['ip'], 'id=second', ...resource)])).not.toThrow();
  expect(() => together([textOf(recipe), textOf(recipe)])).toThrow(
    /already exists. For another service, choose a name with id=NAME/,
  );
});

test.for(recipes)('every parameter of $name has an effect', (recipe) => {
  for (const { name, requires, fallback, isOptional } of recipe.parameters) {
    if ((fallback ?? isOptional) === undefined || recipe.oneOf?.includes(name) === true) continue;
    const others = requires === undefined ? [] : [requires];
    expect(textOf(recipe, [name, ...others]), name).not.toBe(textOf(recipe, others));
  }
});

test("the stop timeout leaves time for a command's kill_after", () => {
  const [recipe] = recipes.filter(({ name }) => name === 'application');
  expect(recipe && textOf(recipe, [], 'kill_after=300')).toContain('op stop timeout=450s');
});
