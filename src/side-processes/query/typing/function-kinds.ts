// Classifies DuckDB's functions by what they do with their arguments, so that a query's JSON and text arguments can be
// converted to what each function needs. For an unlisted function, JSON is converted to the type of its values.

export type FunctionKind =
  | 'extractsJson'
  | 'extractsText'
  | 'takesJson'
  | 'takesAnything'
  | 'takesNumbers'
  | 'takesNumbersOrTimes'
  | 'takesTimes'
  | 'takesText'
  | 'returnsFirstArgument'
  | 'returnsAnyArgument'
  | 'collects'
  | 'packsRow'
  | 'packsStruct'
  | 'extracts'
  | 'minOrMax'
  | 'byMinOrMax'
  | 'leastOrGreatest'
  | 'sortsValues'
  | 'unnests'
  | 'mapsList'
  | 'keepsList'
  | 'sortsList'
  | 'takesList'
  | 'takesListOrText'

/** The first match counts. */
const PATTERNS: Readonly<Record<FunctionKind, string>> = {
  extractsJson: 'json_extract|json_extract_path',
  extractsText: '->>|json_extract_string|json_extract_path_text',
  takesJson: 'json|json_.*|from_json.*|(array_|row_)?to_json',
  takesAnything: 'count|count_star|approx_count_distinct|typeof|hash|histogram|entropy|map',
  takesNumbers:
    String.raw`[*/%^@]|//|\*\*|f?sum|kahan_sum|f?avg|mean|product|geomean|stddev.*|var_.*|variance|corr|covar_.*|regr_.*|mad|` +
    'abs|round.*|floor|ceil|ceiling|trunc|sign|sqrt|pow|power|exp|ln|log|log2|log10|to_timestamp|quantile_cont|approx_quantile',
  takesNumbersOrTimes: '[-+]|epoch_ms',
  takesTimes:
    'date_?(trunc|part|diff|sub|add)|time_bucket|strftime|timezone|age|epoch(_[un]s)?|year|quarter|month|monthname|week|' +
    'day|dayname|dayof.*|isodow|weekday|hour|minute|second|last_day',
  takesText:
    String.raw`!?~~[*~]?|\|\||\^@|` +
    '(not_)?i?like_escape|regexp_.*|lower|upper|[lr]?trim|starts_with|ends_with|substr(ing)?|concat.*',
  returnsFirstArgument: 'any_value|arbitrary|first|last|mode|(first|last|nth)_value|lag|lead|nullif',
  returnsAnyArgument: 'ifnull|coalesce|if',
  collects: 'list|array_agg|list_value|list_pack|array_value',
  packsRow: 'row',
  packsStruct: 'struct_pack',
  extracts: '(struct|list|array)_extract|list_element|map_extract_value',
  minOrMax: 'min|max',
  byMinOrMax: 'arg_?(min|max).*|(min|max)_by',
  leastOrGreatest: 'least|greatest',
  sortsValues: 'median|quantile|quantile_disc',
  unnests: 'unnest|unlist',
  mapsList: '(list_|array_)?(transform|apply)',
  keepsList: '(list_|array_)?filter|(list|array)_(distinct|reverse|slice|concat|cat)|map_values',
  sortsList: '(list|array)_(sort|reverse_sort|grade_up|min|max|median)',
  takesList: '(list|array)_.*|reduce|flatten',
  takesListOrText: 'len|length|contains',
}

const KINDS = Object.entries(PATTERNS).map(
  ([kind, pattern]) => [kind as FunctionKind, new RegExp(`^(?:${pattern})$`)] as const,
)

export const functionKindOf = (name: string): FunctionKind | undefined =>
  KINDS.find(([, pattern]) => pattern.test(name))?.[0]

export const ordersArguments = (name: string): boolean =>
  /^(minOrMax|byMinOrMax|leastOrGreatest|sortsValues|sortsList)$/.test(functionKindOf(name) ?? '')

const AGGREGATE =
  /^(?:any_value|arbitrary|first|last|mode|min|max|arg_?(?:min|max).*|(?:min|max)_by|median|quantile.*)$/

/** Covers only the aggregates whose result can be traced back to a topic's field, such as `min`. */
export const isAggregateFunction = (name: string): boolean => AGGREGATE.test(name)
