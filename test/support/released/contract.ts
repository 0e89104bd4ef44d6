// What an OpenAPI document promises to clients, as a list, so that releases can be compared.

type Schema = { readonly $ref?: string } & Readonly<Record<string, unknown>>;

/** Operations, parameters, fields and fixed values of an OpenAPI document. */
export function contractIn(document: Readonly<Record<string, unknown>>): string[] {
  const found = new Set<string>();
  const resolve = (value: unknown): Schema => {
    const { $ref } = value as Schema;
    if ($ref === undefined) return value as Schema;
    return resolve(
      $ref
        .slice(2)
        .split('/')
        .reduce((part, name) => (part as Schema)[name], document as unknown),
    );
  };
  const walk = (value: unknown, at: string, above: readonly Schema[]): void => {
    const schema = resolve(value);
    // Contents may contain contents.
    if (above.includes(schema)) return;
    const inside = [...above, schema];
    for (const name of [schema['const'], ...((schema['enum'] as unknown[] | undefined) ?? [])]) {
      if (name !== undefined) found.add(`${at}=${JSON.stringify(name)}`);
    }
    for (const [name, field] of Object.entries((schema['properties'] as object | undefined) ?? {})) {
      found.add(`${at}.${name}`);
      walk(field, `${at}.${name}`, inside);
    }
    if (typeof schema['items'] === 'object') walk(schema['items'], `${at}[]`, inside);
    for (const kind of ['anyOf', 'oneOf', 'allOf']) {
      for (const one of (schema[kind] as unknown[] | undefined) ?? []) walk(one, at, inside);
    }
  };
  const walkBody = (value: unknown, at: string): void => {
    const { content = {}, headers = {} } = resolve(value) as { content?: Record<string, Schema>; headers?: object };
    for (const name of Object.keys(headers)) found.add(`${at} ${name.toLowerCase()}`);
    for (const [type, { schema }] of Object.entries(content)) {
      found.add(`${at} ${type}`);
      if (schema !== undefined) walk(schema, at, []);
    }
  };
  for (const [path, operations] of Object.entries(document['paths'] as Record<string, Record<string, Schema>>)) {
    for (const [method, operation] of Object.entries(operations)) {
      const at = `${method.toUpperCase()} ${path}`;
      for (const parameter of ((operation['parameters'] as unknown[] | undefined) ?? []).map(resolve)) {
        found.add(`${at} ${String(parameter['in'])} ${String(parameter['name']).toLowerCase()}`);
        walk(parameter['schema'], `${at} ${String(parameter['name']).toLowerCase()}`, []);
      }
      if (operation['requestBody'] !== undefined) walkBody(operation['requestBody'], at);
      for (const [status, response] of Object.entries(operation['responses'] as object))
        walkBody(response, `${at} ${status}`);
    }
  }
  return [...found];
}
