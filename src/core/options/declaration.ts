/** What the declaration of a filter option says, and the names and types that follow from it. */

/** The values that an option takes. `placeholder` stands for the value in the flag's help, as in `--codec <name>`. */
export type OptionValue =
  /** True or false. Its flag takes no value. */
  | { readonly kind: 'switch' }
  | {
      readonly kind: 'word';
      readonly placeholder: string;
      readonly words: readonly string[];
      /** The words that the flag takes, if those are fewer. */
      readonly flagWords?: readonly string[];
    }
  /** From 0 to `max`. */
  | { readonly kind: 'integer'; readonly placeholder: string; readonly max: number }
  /** A list of such integers. Its flag is repeated, and so has a singular name: `--schema-ref` for `schema_refs`. */
  | { readonly kind: 'integers'; readonly placeholder: string; readonly max: number; readonly itemsMax: number }
  /** A list of paths such as `user.email`. Its flag takes them with commas, and may be repeated. */
  | { readonly kind: 'paths'; readonly placeholder: 'paths' }
  /** A short text, such as the name of a view. */
  | {
      readonly kind: 'text';
      readonly placeholder: 'view' | 'text';
      readonly lengthMin: number;
      readonly lengthMax: number;
    }
  /** A JSON Schema to check the filter against when it is validated or saved. Its flag names a file. */
  | { readonly kind: 'jsonSchema'; readonly placeholder: 'file' };

/**
 * Which filter languages accept an option. Lists of options are in this order.
 *
 * - `common`: all languages, except those that set options inside the filter's text.
 * - `own`: the languages that list it in their `OptionRules.members`.
 * - `avro`: like `common`, but only languages that read Avro.
 * - `all`: all languages, because it doesn't affect how the text is compiled. It is a field of `FilterTextSpec`.
 * - `view`: like `all`, but only a view's own filter accepts it.
 */
export const OPTION_SCOPES = ['common', 'own', 'avro', 'all', 'view'] as const;

export interface OptionDeclaration {
  readonly value: OptionValue;
  /** Absent if there is none, or if it depends on the language. */
  readonly default?: string | number | boolean | readonly [];
  readonly scope: (typeof OPTION_SCOPES)[number];
  /**
   * When the catalog saves it with a filter. `never` is for options that only check a filter. A new option must not
   * be `always`: older releases refuse to run a filter with an option they don't know.
   */
  readonly saved: 'always' | 'unlessDefault' | 'never';
  /** Its heading in `--help`. Commands and routes that read payloads without a filter take those of `reading`. */
  readonly heading: 'reading' | 'faults' | 'languages' | 'hiding' | 'tables';
  /** One line for `--help` and the docs. */
  readonly about: string;
  /** Its description in `/openapi.json`. */
  readonly description: string;
}

export interface FilterOption<Name extends string = string> extends OptionDeclaration {
  /** The member in requests and the catalog, and the key in the file of `apply`: `fault_policy`. */
  readonly name: Name;
  /** The member in our own code: `faultPolicy`. */
  readonly key: CamelCase<Name>;
  /** `--fault-policy`. */
  readonly flag: string;
}

export type CamelCase<Name extends string> = Name extends `${infer First}_${infer Rest}`
  ? `${First}${Capitalize<CamelCase<Rest>>}`
  : Name;

export type TypeOf<Value extends OptionValue> = Value extends { readonly words: readonly (infer Word)[] }
  ? Word
  : {
      switch: boolean;
      word: string;
      integer: number;
      integers: number[];
      paths: string[];
      text: string;
      jsonSchema: string;
    }[Value['kind']];

/** Lists the declarations in their order, each with its names. */
export function listOptions<Name extends string>(
  declarations: Readonly<Record<Name, OptionDeclaration>>,
): readonly FilterOption<Name>[] {
  return Object.entries<OptionDeclaration>(declarations).map(([name, declaration]) => {
    const flagName = declaration.value.kind === 'integers' ? name.replace(/s$/, '') : name;
    return {
      ...declaration,
      name: name as Name,
      key: name.replaceAll(/_(.)/g, (_match, letter: string) => letter.toUpperCase()) as CamelCase<Name>,
      flag: `--${flagName.replaceAll('_', '-')}`,
    };
  });
}
