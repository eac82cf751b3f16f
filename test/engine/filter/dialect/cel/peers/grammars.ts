/**
 * What the comparisons with other implementations add to the grammar of `../random-expression.ts`, for the fields of
 * `records.ts`. cel-go doesn't keep the order of a map's keys, so no form turns the keys into a list that it compares.
 */
import {
  EDGE_DURATIONS,
  EDGE_NUMBERS,
  EDGE_TEXTS,
  EDGE_TIMES,
} from '../../../../../support/random/random-expressions.js';
import { BASIC_GRAMMAR, extendGrammar, type Grammar } from '../random-expression.js';

const words = (text: string): string[] => text.split(/\s+/);
const quoted = (texts: readonly string[]): string[] => texts.map((text) => JSON.stringify(text));

export const INTEGERS = words(`0 1 -1 6 255 -256 2147483648 1769846400 9007199254740993 -9007199254740993
  9223372036854775807 -9223372036854775808`);
export const DOUBLES = words(`0.0 1.0 2.5 -0.5 0.1 0.125 1234.5678 1e6 1e21 1e-5 1e-7 1e308 9007199254740992.0
  9223372036854775808.0 -9223372036854775808.0`);
export const DURATIONS = quoted([...EDGE_DURATIONS, '7μs', '1h', '90s', '2.1s', '120ms', '-61.5s', '1', '']);
export const TEXTS = quoted([
  ...EDGE_TEXTS,
  ...EDGE_NUMBERS.slice(0, 12),
  ...words(
    'a,b,,a banana É\t"\\ \u00a0a\u0085 YQ YQ== YQ= YR== gQD/ gQD_ T F TRUE tRUE f 0x10 0x1p-2 1_000 Infinity +NaN',
  ),
  ' a ',
  'YW\r\nI=\n',
]);

/** The forms that `@bufbuild/cel` can judge too, with the corrections in `library.ts`. */
export const STANDARD_GRAMMAR: Grammar = extendGrammar(BASIC_GRAMMAR, {
  rules: {
    C: {
      flat: ['has(payload.$H)', 'has(o.$H)', 'state == $i', '$k in stock', 'b in flags', '$2 in m', 'count == $K'],
      deep: ['$N in stock', '($C) in flags', 'stock.$Q(k, k $R $N)', 'flags.$Q(k, k)', 'm.$Q(k, m[k] $R $N)'],
    },
    N: {
      flat: ['x', '@limit', 'state', 'stock[$k]', 'm[$2]', 'm.a', 'o.o.n'],
      deep: ['stock[$N]', '$D.get$g()'],
    },
    S: { flat: ['card', 'flags[b]', 'o.o.s'], deep: [] },
    T: { flat: ['timestamp(at)'], deep: [] },
    D: { flat: ['duration(took)'], deep: [] },
  },
  words: {
    H: words('n s b o ns m stock limit card cash state raw x at count'),
    // The library never takes a message such as `o` for a map.
    F: words('@n @n @s @s @b $L headers.n'),
    L: words('ns ss ns ss m'),
    g: ['Hours', 'Minutes', 'Seconds'],
    i: words('0 0 1 1 2 3 5 -1'),
    k: words('0 1 7 -1 3'),
  },
});

/**
 * Every function, optionals, edge values and operands of any type. Besides conditions (C), numbers (N), strings (S),
 * times (T) and durations (D), it has rules for integers (Z), bytes (B), lists (V), optionals (O) and any value (A).
 */
export const WHOLE_GRAMMAR: Grammar = extendGrammar(STANDARD_GRAMMAR, {
  rules: {
    C: {
      flat: [
        '$O.hasValue()',
        'has(payload.?o.n)',
        'has($f.n)',
        'isIP($a)',
        'isCIDR($r)',
        'state == $e',
        'at $R $T',
        'took $R $D',
      ],
      deep: [
        '$A $R $A',
        '$A == $A',
        '$A in $V',
        '$A in $M',
        '$A in $f',
        '$B $R $B',
        '$Z $R $N',
        '$V == $V',
        '$M == $M',
        'search($2)',
        '($A && $C)',
        '($C || $A)',
        '!$A',
        '$V.$Q(e, $C)',
        '$V.$Q(e, e $R $A)',
        '$f.$Q(e, e == $A)',
        'items.$Q(i, has(i.$H))',
        'items.$Q(i, i.?$H.hasValue())',
        'bool($S)',
        'bool($A)',
        'type($A) == $y',
        'type($A) == type($A)',
        '$A.startsWith($A)',
        'matches($S, $P)',
        '$S.matches($S)',
        'ip.isCanonical($a)',
        'ip($a).is$w()',
        'ip($a).is$w()',
        'ip($a) == ip($a)',
        'ip($a) == $a',
        '$a.is$w()',
        'cidr($r).containsIP($a)',
        'cidr($r).containsIP(ip($a))',
        'cidr($r).containsCIDR($r)',
        'cidr($r).masked() == cidr($r)',
      ],
    },
    N: {
      flat: ['$Z', '$Z', '$5', 'x', 'ratio', 'count', 'cash', 'meta.n'],
      deep: ['$Z', '$Z', '($N $m $N)', '(x $m $5)', '(-$N)', 'double($A)', 'double($N)', '$O.orValue($N)'],
    },
    Z: {
      flat: ['$4', '$i', '$i', 'big', 'big', 'size', '$U', '@n'],
      deep: [
        '($Z $m $Z)',
        '(uint($Z) $m $U)',
        '(-$Z)',
        'int($A)',
        'int($N)',
        'int($T)',
        'uint($A)',
        'uint($N)',
        'size($A)',
        '$S.size()',
        'size($B)',
        'bigEndian($B)',
        'size($M.filter(k, $C))',
        '$B[$i]',
        '$S.indexOf($2)',
        '$S.indexOf($2, $i)',
        '$S.lastIndexOf($2)',
        '$S.lastIndexOf($2, $i)',
        '$T.get$p()',
        '$T.get$p()',
        '$T.get$p($z)',
        '$T.get$p($z)',
        '$D.getMilliseconds()',
        'math.bit$b($Z, $Z)',
        'math.bit$b($Z, $A)',
        'math.bit$b(uint($Z), $U)',
        'math.bitNot($Z)',
        'math.bitShift$d($Z, $s)',
        'math.bitShift$d($Z, $s)',
        'ip($a).family()',
        'cidr($r).prefixLength()',
      ],
    },
    S: {
      flat: ['note', 'note', '$6', '$6', 'meta.s', 'flags[true]'],
      deep: [
        'string($A)',
        'string($N)',
        'string($B)',
        'string($T)',
        'string($D)',
        'string(ip($a))',
        'string(cidr($r).masked())',
        '$S.charAt($i)',
        '$S.substring($i)',
        '$S.substring($i, $i)',
        '$S.replace($2, $2)',
        '$S.replace($2, $S, $i)',
        '$S.reverse()',
        '$A.trim()',
        '$V.join()',
        '$V.join($2)',
        'ss.join($S)',
        'strings.quote($S)',
        'base64.encode($B)',
        'hex($B)',
        '"$c".format([$A])',
        '"$c".format([$N])',
        '"%s $c".format([$A, $Z])',
        '"%s".format($V)',
        '$O.orValue($S)',
      ],
    },
    B: {
      flat: ['b""', 'b"a"', String.raw`b"\x81\x00\xff"`, 'raw', 'bytes(raw)', 'bytes(s)', 'base64.decode(note)'],
      deep: ['bytes($S)', 'bytes($A)', 'base64.decode($S)', 'base64.decode(base64.encode($B))', '($B + $B)'],
    },
    T: {
      flat: ['at', 'timestamp($7)'],
      deep: ['timestamp($Z)', 'timestamp($A)', 'timestamp(dyn($7))', '($D + $T)', 'timestamp($Z, "ms")'],
    },
    D: { flat: ['took', 'duration(span)', 'duration(span)'], deep: ['($D - $D)', '(-$D)', 'duration($A)'] },
    V: {
      flat: ['ns', 'ss', '[]', '[$K, $K]', '[$F]'],
      deep: [
        '[$A, $A]',
        '($V + $V)',
        '$V.map(e, $A)',
        '$V.map(e, e $R $A, [e])',
        '$V.filter(e, e $R $A)',
        'items.map(i, i.$H)',
        'items.map(i, i.?n.orValue($K))',
        '$S.split($2)',
        '$S.split($2, $i)',
      ],
    },
    M: {
      flat: ['m', 'stock', 'flags', 'meta', 'headers', '{}', '{"a": $K}', '{7: $K, true: $K}'],
      deep: ['{$A: $A, $j: $K}'],
    },
    // No other form uses this rule, so these values are only compared whole.
    X: { flat: ['type($A)', 'ip($a)', 'cidr($r)', 'cidr($r).masked()'], deep: [] },
    O: {
      flat: [
        'payload.?$H',
        'o.?$H',
        'o.o.?$H',
        'payload.?o.?o.$H',
        'payload.?o.n',
        '$f.?n',
        'ns[?$i]',
        'items[?$i].n',
        'items[$i].?s',
        'm[?$2]',
        'stock[?$k]',
        'flags[?b]',
        'headers.?n',
      ],
      deep: ['$O.or($O)', '$V[?$Z]', '$M[?$A]', '$f[?$j]', '$O.?n'],
    },
    A: {
      flat: ['$f', '$f', '$K', '$N', '$S'],
      deep: [
        // Without `dyn`, cel-go reads `m[has(a.b)]` as `m[a.b]`.
        'dyn($C)',
        '$N',
        '$Z',
        '$S',
        '$B',
        '$T',
        '$D',
        '$V',
        '$M',
        '$V[$Z]',
        '$M[$A]',
        '$f[$j]',
        '$f.n',
        'dyn($A)',
        'json($S)',
        '($A $m $A)',
        '($C ? $A : $A)',
        '$O.value()',
        '$O.orValue($A)',
      ],
    },
  },
  words: {
    ...BASIC_GRAMMAR.words,
    4: INTEGERS.map((one) => `(${one})`),
    5: DOUBLES.map((one) => `(${one})`),
    6: TEXTS,
    7: quoted([...EDGE_TIMES, '2026-03-29T01:00:00Z', '2026-12-31T23:59:60Z', '2026-01-31T08:00:00.0000000001Z']),
    U: words('0u 1u 4u 255u 9223372036854775808u 18446744073709551615u'),
    a: ['host', 'host', ...quoted(words('10.0.0.1 127.0.0.1 0.0.0.0 fe80::1 FF02::1 224.0.0.1 2001:db8::1'))],
    b: ['And', 'Or', 'Xor'],
    c: words('%s %s %d %f %.2f %.0f %e %.1e %x %X %o %b %%'),
    d: ['Left', 'Right'],
    e: ['"OPEN"', '"NEW"', '1'],
    f: words('n s b o ns ss items big size x ratio note raw state limit card m stock flags at took count meta absent'),
    j: words('0 1 7 -1 1.0 1u true "a" "n" "7" "true"'),
    m: words('+ - * / %'),
    p: words('FullYear Month Date DayOfMonth DayOfWeek DayOfYear Hours Minutes Seconds Milliseconds'),
    r: ['net', 'net', ...quoted(words('10.0.0.0/8 10.1.2.3/8 0.0.0.0/0 ::/0 fe80::/10'))],
    s: words('0 1 4 31 32 62 63 64 200 -1 n'),
    w: words('Unspecified Loopback LinkLocalUnicast LinkLocalMulticast GlobalUnicast'),
    y: words('bool int uint double string bytes list map null_type google.protobuf.Timestamp google.protobuf.Duration'),
    z: [...quoted(words('UTC Europe/Berlin America/St_Johns Asia/Kathmandu -08:00 +05:30 02:00')), 'dyn($q)'],
    q: quoted(['', ...words('utc europe/berlin EST BST Local 2:00 -00:30 +24:00 +01:00:30 +1:5 Mars')]),
    8: DURATIONS,
  },
});
