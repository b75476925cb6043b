/** Converts the type arguments of `body<…>` and `json<…>` in the route table to JSON schemas. */
import { join } from 'node:path';
import { definitionSchema } from '@systole/services/definition/schema';
import {
  createFormatter,
  createParser,
  createProgram,
  DEFAULT_CONFIG,
  SchemaGenerator,
  ts,
} from 'ts-json-schema-generator';
import { root } from '../../test/support/repository.ts';

interface RouteSchemas {
  /** The schemas of the `request` and the `response`, by operation ID. */
  readonly bodies: Record<string, Record<string, object>>;
  /** Every named type that they use, and `ErrorBody`. */
  readonly schemas: Record<string, object>;
}

export function routeSchemas(): RouteSchemas {
  const config = {
    ...DEFAULT_CONFIG,
    path: join(root, 'packages/api/src/{routes,errors}.ts'),
    tsconfig: join(root, 'tsconfig.json'),
    skipTypeCheck: true,
    additionalProperties: true,
    encodeRefs: false,
  };
  const program = createProgram(config);
  const generator = new SchemaGenerator(program, createParser(program, config), createFormatter(config), config);
  const result: RouteSchemas = { bodies: {}, schemas: {} };
  const visit = (node: ts.Node): void => {
    const isBody = ts.isCallExpression(node) && ['body', 'json'].includes(node.expression.getText());
    if (!isBody) return ts.forEachChild(node, visit);
    const part = node.parent as ts.PropertyAssignment;
    const route = part.parent.parent as ts.PropertyAssignment;
    const { $ref = '', definitions = {} } = generator.createSchemaFromNodes([...(node.typeArguments ?? [])]);
    const name = $ref.replace('#/definitions/', '');
    // The generator invents a name for a type that is not exported. Such a schema is inlined.
    const { [name]: own, ...used } = definitions;
    const isNamed = !name.startsWith('def-');
    (result.bodies[route.name.getText()] ??= {})[part.name.getText()] = isNamed ? { $ref } : (own as object);
    Object.assign(result.schemas, isNamed ? definitions : used);
  };
  visit(program.getSourceFile(join(root, 'packages/api/src/routes.ts')) as ts.SourceFile);
  Object.assign(result.schemas, generator.createSchema('ErrorBody').definitions);
  result.schemas['ServiceDefinition'] = definitionSchema;
  return JSON.parse(JSON.stringify(result).replaceAll('#/definitions/', '#/components/schemas/')) as RouteSchemas;
}
