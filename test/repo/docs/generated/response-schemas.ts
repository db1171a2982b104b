// Derives the OpenAPI 3.0 schemas of the HTTP API's responses from the type `ApiSchemas`, with TypeScript's type checker.
import { join } from 'node:path';
import ts from 'typescript';
import { ROOT } from '../../rules/source-files.js';

type Schema = Readonly<Record<string, unknown>>;
type Tags = Readonly<Record<string, string>>;

const SOURCE = join(ROOT, 'apps/server/src/api/responses/api-schemas.ts');
const LEASE_ID = { pattern: '^[0-9a-f]{16}$' };

/** What a field of this name means in every response, unless its own comment says otherwise. */
const COMMON_FIELDS: Readonly<Record<string, Schema>> = {
  revision: { description: 'The revision of the cluster after the operation.' },
  more: { description: 'The response was truncated.' },
  fencingToken: { description: 'Grows with each grant. Pass it to the resource that the lock protects.' },
  remainingMs: { description: 'The lease lives at least this long without a renewal.' },
  lease: LEASE_ID,
  holdId: LEASE_ID,
};

/** The text of a JSON object, with one line for each schema. */
export function responseSchemas(): string {
  const { config } = ts.readConfigFile(join(ROOT, 'tsconfig.json'), (path) => ts.sys.readFile(path));
  const { options } = ts.convertCompilerOptionsFromJson({ ...config.compilerOptions, types: [], baseUrl: '.' }, ROOT);
  const program = ts.createProgram([SOURCE], options);
  const table = program
    .getSourceFile(SOURCE)
    ?.statements.filter(ts.isTypeAliasDeclaration)
    .find(({ name }) => name.text === 'ApiSchemas');
  if (table === undefined) throw new Error(`${SOURCE} has no type ApiSchemas`);
  const checker = program.getTypeChecker();
  const components = checker.getTypeAtLocation(table).getProperties();
  const writer = new SchemaWriter(checker, components);
  const lines = components.map((symbol) => `  "${symbol.name}": ${JSON.stringify(writer.component(symbol))}`);
  return `{\n${lines.join(',\n')}\n}\n`;
}

class SchemaWriter {
  private readonly names: ReadonlyMap<ts.Type, string>;

  constructor(
    private readonly checker: ts.TypeChecker,
    components: readonly ts.Symbol[],
  ) {
    this.names = new Map(components.map((symbol) => [checker.getTypeOfSymbol(symbol), symbol.name]));
  }

  component(symbol: ts.Symbol): Schema {
    const type = this.checker.getTypeOfSymbol(symbol);
    return { ...this.inline(type, {}), ...this.description(type.aliasSymbol), ...this.description(symbol) };
  }

  private reference(type: ts.Type): Schema | undefined {
    const name = this.names.get(type);
    return name === undefined ? undefined : { $ref: `#/components/schemas/${name}` };
  }

  private field(symbol: ts.Symbol): Schema {
    const type = this.checker.getTypeOfSymbol(symbol);
    const value = this.checker.getNonNullableType(type);
    // In OpenAPI 3.0, a reference cannot be nullable, or have a description.
    const reference = membersOf(type).some(isNull) ? undefined : this.reference(value);
    const tags = Object.fromEntries(
      symbol.getJsDocTags().map(({ name, text }) => [name, ts.displayPartsToString(text)]),
    );
    if (reference !== undefined) return reference;
    const schema: Schema = {
      ...this.inline(type, tags),
      ...this.description(value.aliasSymbol),
      ...COMMON_FIELDS[symbol.name],
      ...this.description(symbol),
    };
    if (!('openEnum' in tags)) return schema;
    const choices = [schema['enum']].flat().join(', ');
    return { type: 'string', description: `${String(schema['description'])} One of ${choices}.` };
  }

  private inline(type: ts.Type, tags: Tags): Schema {
    const members = membersOf(type);
    const values = members.filter((member) => !isNull(member));
    const nullable = values.length < members.length ? { nullable: true } : {};
    // The checker orders a union by when it first saw each member, so the output is sorted.
    if (values.every((member) => member.isStringLiteral())) {
      const choices = values.map(({ value }) => value).toSorted();
      return { type: 'string', enum: nullable.nullable ? [...choices, null] : choices, ...nullable };
    }
    if (values.every(({ flags }) => flags & ts.TypeFlags.BooleanLiteral)) return { type: 'boolean', ...nullable };
    const schemas = values
      .map((member) => this.single(member, tags))
      .toSorted((a, b) => (JSON.stringify(a) < JSON.stringify(b) ? -1 : 1));
    if (schemas.length === 1) return { ...schemas[0], ...nullable };
    if (schemas.every((schema) => schema['type'] === 'object') && !nullable.nullable) return { oneOf: schemas };
    return { anyOf: [...schemas.slice(0, -1), { ...schemas.at(-1), ...nullable }] };
  }

  private single(type: ts.Type, { asType, format, pattern }: Tags): Schema {
    const { checker } = this;
    if (type.flags & ts.TypeFlags.Unknown) return { description: 'Any JSON value.' };
    if (type.flags & ts.TypeFlags.String) return { type: 'string', format, pattern };
    // Without a format, generators for typed languages choose 32 bits.
    if (type.flags & ts.TypeFlags.Number)
      return asType === 'number' ? { type: 'number' } : { type: 'integer', format: 'int64' };
    if (checker.typeToString(type) === '`${number}%`') return { type: 'string', pattern: '^\\d+%$' };
    const item = checker.isArrayType(type) ? type.getNumberIndexType() : undefined;
    if (item !== undefined) return { type: 'array', items: this.reference(item) ?? this.inline(item, {}) };
    const value = type.getStringIndexType();
    if (value !== undefined) return { type: 'object', additionalProperties: this.inline(value, {}) };
    const fields = type.getProperties();
    if (fields.length === 0 || fields.some(({ flags }) => flags & ts.SymbolFlags.Method))
      throw new Error(`a response cannot contain the type ${checker.typeToString(type)}`);
    const required = fields.filter(({ flags }) => !(flags & ts.SymbolFlags.Optional)).map(({ name }) => name);
    // Objects stay open, so that a generated client accepts fields that a later release adds.
    return {
      type: 'object',
      properties: Object.fromEntries(fields.map((field) => [field.name, this.field(field)])),
      ...(required.length > 0 && { required }),
    };
  }

  private description(symbol: ts.Symbol | undefined): Schema {
    const path = symbol?.declarations?.[0]?.getSourceFile().fileName ?? '';
    // Leaves out the comments of TypeScript's own types, such as `Pick`.
    const text = path.includes('/node_modules/')
      ? ''
      : ts.displayPartsToString(symbol?.getDocumentationComment(this.checker));
    return text === '' ? {} : { description: text };
  }
}

const isNull = ({ flags }: ts.Type): boolean => (flags & ts.TypeFlags.Null) !== 0;

const membersOf = (type: ts.Type): readonly ts.Type[] =>
  (type.isUnion() ? type.types : [type]).filter(({ flags }) => !(flags & ts.TypeFlags.Undefined));
