/**
 * Compares the costs of validation rules with those of upstream's API server (v1.36), with a schema
 * of all types and formats. The estimates decide which definitions are accepted, the actual costs
 * which objects, so each must match.
 */
import assert from "node:assert/strict";
import { evaluate, fromJson, maxCostOf } from "../../../cel/mod.ts";
import type { Schema } from "./prune.ts";
import { compileRules } from "./rules.ts";

const text = (maxLength?: number): Schema => ({
  type: "string",
  ...(maxLength === undefined ? {} : { maxLength }),
});
const list = (items: Schema, maxItems?: number): Schema => ({
  type: "array",
  items,
  ...(maxItems === undefined ? {} : { maxItems }),
});
const map = (additionalProperties: Schema, maxProperties?: number): Schema => ({
  type: "object",
  additionalProperties,
  ...(maxProperties === undefined ? {} : { maxProperties }),
});
const object = (properties: Record<string, Schema>, ...required: string[]): Schema => ({
  type: "object",
  properties,
  required,
});
const int: Schema = { type: "integer" };
const formatted = (format: string): Schema => ({ type: "string", format });
const byName = { "x-kubernetes-list-type": "map", "x-kubernetes-list-map-keys": ["name"] };

/** Names contain the type; a number at the end is the maximum length or count. */
const SCHEMA = object({
  s: text(),
  s9: text(9),
  e: { type: "string", enum: ["a", "bcd"] },
  e9: { type: "string", maxLength: 9, enum: ["a"] },
  b64: { type: "string", format: "byte", maxLength: 40 },
  b: formatted("byte"),
  dur: formatted("duration"),
  day: formatted("date"),
  at: formatted("date-time"),
  ipv4: formatted("ipv4"),
  i: int,
  d: { type: "number" },
  t: { type: "boolean" },
  ios: { "x-kubernetes-int-or-string": true },
  ios5: { "x-kubernetes-int-or-string": true, maxLength: 5 },
  open: { "x-kubernetes-preserve-unknown-fields": true },
  bag: { type: "object", "x-kubernetes-preserve-unknown-fields": true },
  emb: {
    type: "object",
    "x-kubernetes-embedded-resource": true,
    "x-kubernetes-preserve-unknown-fields": true,
  },
  ls: list(text()),
  ls5: list(text(10), 5),
  li: list(int, 7),
  lt: list({ type: "boolean" }, 7),
  lat: list(formatted("date-time")),
  ldur: list(formatted("duration")),
  lo: list(object({ name: text(63), "ß": int, ports: list(int, 4) }, "name", "ß")),
  lo4: { ...list(object({ name: text(63), v: text() }, "name"), 4), ...byName },
  ll: list(list(text(2), 3), 6),
  set: { ...list(text()), "x-kubernetes-list-type": "set" },
  m: map(text()),
  m8: map(text(16), 8),
  mi: map(int),
  ml: map(list(text(3), 2), 3),
  mo: map(object({ x: text(4) }), 4),
  "with-dash.x": text(3),
  namespace: text(4),
  o: object({ s: text(5), p: object({ q: list(text(11), 9) }) }),
}, "s");

const VALUE = {
  "s": "hello world, this is text",
  "s9": "abc,def,g",
  "e": "bcd",
  "e9": "a",
  "b64": "YWJj",
  "b": "YWJjZGVmZ2hpamtsbW5vcA==",
  "dur": "90m",
  "day": "2021-02-03",
  "at": "2021-02-03T04:05:06Z",
  "ipv4": "10.1.2.3",
  "i": 3,
  "d": 2.5,
  "t": true,
  "ios": "50%",
  "ios5": 5,
  "bag": { "x": 1 },
  "emb": { "apiVersion": "v1", "kind": "a", "metadata": { "name": "a" } },
  "ls": ["b", "a", "some longer text here"],
  "ls5": ["a", "b", "abc"],
  "li": [3, 1, 2],
  "lt": [true, false],
  "lat": ["2021-02-03T04:05:06Z"],
  "ldur": ["1h", "2h"],
  "lo": [{ "name": "a", "ß": 1, "ports": [1, 2] }, { "name": "b", "ß": 1 }],
  "lo4": [{ "name": "a", "v": "x" }, { "name": "b", "v": "some abc" }],
  "ll": [["a"], ["b", "c"]],
  "set": ["a", "b"],
  "m": { "a": "b" },
  "m8": { "a": "some value" },
  "mi": { "a": 1 },
  "ml": { "x": ["a"] },
  "mo": { "a": { "x": "a" } },
  "with-dash.x": "abc",
  "namespace": "a",
  "o": { "s": "abc", "p": { "q": ["a", "abc"] } },
};

/** The estimate; the actual cost for the value above, unless the rule fails; the rule. */
const COSTS = String.raw`
        3    3  self.s == 'a'
        8    5  self.s == self.s9
        8    5  self.s != self.s9
        5    5  self.s9 < self.e
        2    3  self.i == 3
        3    3  self.i < 3
        2    2  self.t
        3    3  !self.t
        2    3  self.t == true
        8    8  self.t && self.i > 3 || self.d < 1.0
        5    5  self.t ? self.s == 'a' : self.s9 == 'b'
        4    3  self.dur == duration('1s')
        4    3  self.dur > duration('1s')
        5    -  duration(self.s) > duration('1s')
        5    -  duration(self.s9) >= duration('1ms')
        5    4  duration(self.dur) >= duration('1ms')
        5    -  timestamp(self.s) > timestamp('2020-01-01T00:00:00Z')
        5    4  timestamp(self.at) > timestamp('2020-01-01T00:00:00Z')
        5    5  self.at > self.day
        8    8  self.at - self.day > self.dur
        4    4  self.at.getFullYear() > 3
        4    4  self.at.getHours('UTC') > 3
        4    4  self.dur.getSeconds() > 3
        3    3  self.b64 == b'abc'
        8    5  self.b == self.b64
        4    4  self.b.size() > 3
        7    4  string(self.b64) == 'abc'
   629148    6  string(self.b).contains('abc')
        7    4  bytes(self.s9) == b'a'
   314577    7  bytes(self.s).size() > 2
        4    -  int(self.s) > 3
        4    -  int(self.s9) > 3
        4    -  double(self.s) > 3.0
        4    4  string(self.i) == '3'
        4    4  string(self.d) == '3'
        4    4  string(self.t) == '3'
        5    5  string(self.i).size() > 3
        4    4  string(self.at) == 'x'
   314578    6  string(self.dur) == self.s
        3    3  self.ipv4 == 'a'
   314575    3  isIP(self.ipv4)
   314577    5  ip(self.ipv4) == ip('1.2.3.4')
   314577    5  ip(self.ipv4).family() == 4
       10    -  ip.isCanonical(self.s9)
   314575    5  isCIDR(self.s)
   314585    -  cidr(self.s).containsIP(self.s9)
   314585    -  cidr(self.s).containsIP(ip(self.s9))
   314588    -  cidr(self.s).containsCIDR(self.s9)
   314588    -  cidr(self.s).containsCIDR(cidr(self.s9))
   314582    -  cidr(self.s) == cidr(self.s9)
   314583    -  cidr(self.s).ip() == ip(self.s9)
   314578    -  cidr(self.s).masked().prefixLength() == 4
1844674407371269840    -  cidr(self.s) != cidr('1.2.3.4/5')
   314577    -  url(self.s).getHost() == 'a'
   629154    -  url(self.s9) == url(self.s)
       16    -  url(self.s9) != url(self.s9)
   314579    -  url(self.s).getQuery()['a'][0] == 'b'
18446744073709551615    -  url(self.s).getQuery().all(k, k == 'a')
        3    3  isURL(self.s)
   314577    -  quantity(self.s).isLessThan(quantity('1'))
       13    -  quantity(self.s9) == quantity(self.s9)
1844674407370955276    -  quantity(self.s9) != quantity(self.s9)
       12    -  quantity(self.s9).add(3).sub(quantity('3')).compareTo(quantity('4')) == 0
        8    -  quantity(self.s9).asInteger() == 3
       13    3  isQuantity(self.s9) && quantity(self.s9).isInteger()
        8    -  semver(self.s9) == semver('1.2.3')
1844674407370955271    -  semver(self.s9) != semver('1.2.3')
   314582    -  semver(self.s).isLessThan(semver(self.s9, true))
   314575    5  isSemver(self.s, true)
   314577    -  semver(self.s).major() == 1
 10066340   28  format.dns1123Label().validate(self.s).hasValue()
      134   24  !format.named('uuid').value().validate(self.s9).hasValue()
        9    3  format.uuid() == format.uri()
1844674407370955266    3  format.uuid() != format.uri()
      133   25  format.uuid().validate(self.s9).value()[0] == 'x'
18446744073709551615   29  format.uuid().validate(self.s9).value().all(x, x.size() > 3)
        3    3  self.ios == 3
        3    3  self.ios == 'a'
        4    4  type(self.ios) == int
        4    4  type(self.ios) == string
        7    7  type(self.ios) == string && self.ios == 'a'
   314579    7  type(self.ios) == string ? self.ios.matches('^a$') : self.ios > 3
        9    7  type(self.ios5) == string ? self.ios5.matches('^a$') : self.ios5 > 3
        8    -  type(self.ios) == int ? self.ios <= 5 : int(self.ios) < 5
        8    7  type(self.ios5) == string ? self.ios5.contains('%') : self.ios5 > 3
        4    4  type(self.i) == google.protobuf.Timestamp
        3    3  type(self) == list
        4    4  self.ios.size() > 3
        3    -  self.ios5.startsWith('a')
        6    -  self.ios5 + 'a' == 'b'
        4    4  self.ios5 + 1 == 2
        5    4  string(self.ios5) == 'a'
        4    -  int(self.ios) == 3
        1    1  has(self.bag)
        4    5  self.bag == self.bag
        5    5  self.emb.metadata.name == 'a'
        8    8  self.emb.kind == 'a' && self.emb.apiVersion == 'v1'
        4    4  self.ls.size() < 3
        4    4  size(self.ls) < 3
  5242878   10  self.ls.all(x, x == 'a')
       28   15  self.ls5.all(x, x == 'a')
       73   21  self.ls5.all(x, x.matches('^[a-z]+$'))
  7340028   24  self.ls.exists(x, x.size() > 3)
       24   12  self.ls5.exists_one(x, x == 'a')
      105   47  self.ls5.map(x, x + 'b').size() > 3
      124   53  self.ls5.map(x, x + 'b').all(y, y == 'a')
      134   29  self.ls5.map(x, x == 'a', x + 'b').all(y, y.contains('a'))
       90   24  self.ls5.filter(x, x == 'a').size() == 0
      109   28  self.ls5.filter(x, x == 'a').all(y, y == 'b')
      109   28  self.ls5.filter(x, x == 'a').all(y, y.contains('b'))
       90   25  self.ls5.filter(x, x == 'a')[0] == 'a'
       93   25  self.ls5.filter(x, x == 'a')[0].contains('a')
       83   45  self.ls5.map(x, x)[0].contains('a')
        4    4  self.ls5[0] == 'a'
        7    4  self.ls5[0].contains('abc')
   314576    4  self.ls[0].contains('abc')
  1048577    5  'a' in self.ls
        7    5  'a' in self.ls5
       15    2  self.s9 in ['a', 'b', 'c']
        5    5  self.s9 in self.m8
        3    3  'a' in self.m8
       13    3  self.ls5 == ['a']
       13    3  self.ls5 != ['a']
       16    6  self.ls5 + ['a'] == self.ls5
       38   16  (self.ls5 + ['abc']).all(x, x.contains('a'))
       46   18  (self.ls5 + self.ls5).all(x, x.contains('a'))
        6    8  (self.ls5 + self.ls)[0].contains('a')
       27    2  self.ls5.isSorted()
329854432052    4  self.ls.isSorted()
       10    6  self.li.sum() > 3
       19   11  self.li.max() > self.li.min()
1844674407370955291    3  self.ls5.max().contains('a')
       28    3  self.ls5.min() == 'a'
       28    3  self.ls5.indexOf('a') == 1
329854432053    5  self.ls.lastIndexOf('a') == 1
        7    3  self.s9.indexOf('a') == 1
        7    3  self.s9.indexOf('a', 2) == 1
        7    3  self.s9.lastIndexOf('a') == 1
        4    4  self.s9.charAt(1) == 'a'
        7    4  self.s9.lowerAscii() == 'a'
       10    4  self.s9.upperAscii().contains('a')
        7    4  self.s9.substring(1) == 'a'
       10    4  self.s9.substring(1, 2).contains('a')
        8    5  self.s9.trim().size() == 1
       11    5  self.s9.replace('a', 'b') == 'c'
       21    6  self.s9.replace('a', 'bcd').contains('c')
       25    8  self.s9.replace('', 'bcd').contains('c')
       14    5  self.s9.replace('abc', 'd').contains('c')
       15    5  self.s9.replace('abc', 'defg', 2).contains('c')
      151    9  self.s9.replace(self.e, self.s9).contains('c')
  1572866   10  self.s.replace('a', 'bcd').contains('c')
       12    6  self.s9.split(',').size() == 3
      155   12  self.s9.split(',').all(x, x == 'a')
      155   17  self.s9.split(',').all(x, x.contains('a'))
       19   12  self.s9.split(',', 2).all(x, x == 'a')
18446744073709551615   12  self.s9.split(',', -1).all(x, x == 'a')
   629149   10  self.s.split('.')[0] == 'a'
       23    4  self.ls5.join() == 'a'
       44    5  self.ls5.join(',').contains('a')
659706137808   10  self.ls.join(',').contains('a')
3689348814741910606   45  self.ls5.map(x, x).join(',').contains('a')
3689348814741910538    7  self.s9.split(',').join('-').contains('a')
3689348814741910538    2  ['a', 'bc'].join('-').contains('a')
        7    4  self.s9.find('a+') == 'a'
       10    4  self.s9.find('a+').contains('a')
        8    5  self.s9.findAll('a+').size() == 1
      151    9  self.s9.findAll('a+', 3).all(x, x == 'a')
   629148    5  self.s.find('a+').contains('a')
   629148    8  self.s.matches('^a{1,3}$')
       10    4  self.s9.matches('^a{1,3}$')
        3    3  matches(self.s, '^a$')
        3    5  self.s.startsWith('abc')
   314577    5  self.s9.startsWith(self.s)
        4    3  self.s9.endsWith('abcdefghijklmn')
   314575    5  self.s.contains('abc')
        8    5  self.s9.contains(self.e)
       20    5  self.s9.contains(self.e9)
        3    3  self.e == 'a'
        5    3  self.e9 == 'abcdefghijklmnopqrstuvwxyz'
       13    7  self.s9 + self.s9 == 'a'
       20    8  (self.s9 + self.s9).contains('a')
       14    9  self.s9 + 'abc' + self.e == 'x'
        7    4  strings.quote(self.s9) == 'a'
       14    5  strings.quote(self.s9).contains('a')
1844674407370955267    5  strings.quote(string(self.d)).contains('a')
       16   16  '%s %d'.format([self.s9, self.i]) == 'a'
   314588   18  self.s.format([self.i]) == 'a'
1844674407370955277   14  '%s'.format([self.s9]).contains('a')
   943719   15  self.lo.all(x, x.name == 'a')
  4875869   15  self.lo.all(x, x.name.contains('a'))
  4089439   18  self.lo.all(x, x.ports.all(p, p > 1))
  6291443   26  self.lo.exists(x, has(x.ports) && x.ports.exists(p, p == x.ports[0]))
  2831162   42  self.lo.map(x, x.name).all(n, n == 'a')
       86   42  self.lo4.map(x, x.name).all(n, n.contains('a'))
      543   41  self.lo4.all(x, self.lo4.exists_one(y, x.name == y.name))
      763   65  self.lo4.all(x, self.lo4.filter(y, x.name == y.name).size() == 1)
7378697629483821154   29  self.lo4.filter(x, x.name == 'a').all(y, y.name.contains('a'))
7378697629483821154   29  self.lo4.filter(x, x.name == 'a').all(y, y.v.contains('a'))
       80   26  self.lo4.filter(x, x.name == 'a')[0].v == 'a'
      153   68  self.lo4.filter(x, has(x.v)).map(x, x.v).all(v, v.contains('a'))
  1258319   17  self.lo4.exists(x, x.v.contains('a'))
   314577    5  self.lo4[0].v.contains('a')
        6    7  self.lo4[0] == self.lo4[1]
      123   25  self.ll.all(x, x.all(y, y == 'a'))
       39   15  self.ll.all(x, x.size() == 1)
        5    -  self.ll[0][1] == 'a'
        5    -  self.ll[0][1].contains('a')
       21   17  self.ll.flatten().size() == 2
       44   28  self.ll.flatten().all(x, x == 'a')
       21   17  self.ll.flatten(1).size() == 2
       50   30  self.ll.flatten(2).all(x, x == 'a')
       13    3  self.set == ['a', 'b']
345882608640773328   39  self.set.all(x, self.set.exists(y, x == y))
  1572863    8  self.m.all(k, k == 'a')
       35    8  self.m8.all(k, k == 'a')
       35    8  self.m8.all(k, k.contains('a'))
      123   12  self.m8.all(k, k.contains('a') && self.m8[k].contains('b'))
  3145723   10  self.m.all(k, self.m[k] == 'a')
       67   10  self.m8.all(k, self.m8[k] == 'a')
       43    9  self.m8.exists(k, k == 'a')
       28    8  self.m8.exists_one(k, k == 'a')
      150   22  self.m8.map(k, k).all(x, x.contains('a'))
      174   24  self.m8.map(k, self.m8[k]).all(x, x.contains('a'))
      158   24  self.m8.filter(k, k == 'a').all(x, x.contains('a'))
        4    4  self.m8.a == 'b'
1844674407370955267    4  self.m8.a.contains('b')
       10    4  self.m8['a'].contains('b')
        4    4  self.m8.size() > 3
        2    2  has(self.m8.a)
  3595115   10  self.mi.all(k, self.mi[k] > 3)
       63   15  self.ml.all(k, self.ml[k].all(x, x.contains('a')))
18446744073709551615    9  self.ml.x.all(x, x == 'a')
       39   11  self.mo.all(k, self.mo[k].x == 'a')
1844674407370955268    5  self.mo.a.x.contains('a')
       33    3  self.m8 == {'a': 'b'}
       43    9  self.m8.all(k, v, k == v)
       43    9  self.m8.all(k, v, k.contains(v))
  1966078    9  self.m.all(k, v, k.contains(v))
       53   19  self.ls5.all(i, v, i < 3 && v.contains('a'))
       28   10  self.ls5.all(i, v, i == 3)
       43   21  self.ls5.exists(i, v, i == 3 && v == 'a')
       34   10  self.ls5.existsOne(i, v, i == 3 && v == 'a')
       34   10  self.ls5.exists_one(i, v, i == 3 && v == 'a')
      124   61  self.ls5.transformList(i, v, v + 'a').all(x, x.contains('a'))
      134   10  self.ls5.transformList(i, v, i > 2, v + 'a').all(x, x.contains('a'))
      150   22  self.m8.transformList(k, v, v).all(x, x.contains('a'))
       98   13  self.m8.transformMap(k, v, v).all(k, k.contains('a'))
       98   13  self.m8.transformMap(k, v, v).all(k, v, v.contains('a'))
      162   18  self.m8.transformMap(k, v, k == 'a', v + 'b').all(k, v, v.contains('a'))
      338   43  self.m8.transformMapEntry(k, v, {v: k}).all(k, v, v.contains('a'))
      215   11  self.ls5.transformMapEntry(i, v, i > 3, {v: i}).size() == 3
       74   23  self.ls5.transformMap(i, v, v).all(k, k == 3)
       39    8  {'a': 'b', 'cde': 'fghi'}.all(k, v, v.contains('a'))
       31    1  {}.all(k, k == 'a')
       11    1  [].all(k, k == 'a')
       26   16  [1, 2, 3].all(x, x > 0)
       19    8  ['a', 'bcd'].all(x, x.contains('abc'))
       23   24  [self.s, self.s9].all(x, x.contains('abc'))
       23   25  [self.s9, self.e].all(x, x.contains('abc'))
       19   17  [self.s9, self.e][0].contains('abc')
       28   33  [[self.s9]].all(x, x.all(y, y.contains('a')))
       40   41  {self.s9: self.e}.all(k, v, k.contains(v))
       38   38  {self.s9: self.e}[self.s9].contains('a')
        8    4  (self.t ? self.s9 : self.e).contains('a')
       33   16  (self.t ? self.ls5 : ['a']).all(x, x.contains('a'))
       17    8  (self.t ? ['abc'] : ['a']).all(x, x.contains('a'))
       19   20  (self.t ? [self.s9] : [self.e]).all(x, x.contains('a'))
        4    3  self.?s9.orValue('a') == 'b'
1844674407370955267    3  self.?s9.orValue('a').contains('b')
        3    3  self.?s9.hasValue()
1844674407370955268    4  self.?o.?s.orValue('a').contains('b')
18446744073709551615   12  self.?o.p.q.orValue([]).all(x, x.contains('b'))
       17    6  self.?o.?p.?q.orValue([]).size() > 0
        5    4  self.m8[?'a'].orValue('c') == 'b'
1844674407370955268    4  self.m8.?a.orValue('c').contains('b')
1844674407370955268    4  self.ls5[?0].orValue('c').contains('b')
1844674407370955284   10  self.?s9.optMap(x, x + 'a').orValue('b') == 'c'
1844674407370955283    9  self.?s9.optMap(x, x.contains('a')).orValue(false)
18446744073709551615   21  self.?ls5.optMap(x, x.all(y, y.contains('a'))).orValue(false)
       19    9  self.?s9.optFlatMap(x, optional.of(x)).hasValue()
1844674407370955268    5  optional.of(self.s9).value().contains('a')
1844674407370955268    5  optional.of(self.s9) == optional.none()
        4    4  optional.ofNonZeroValue(self.i).hasValue()
18446744073709551615   20  optional.unwrap([optional.of(self.s9)]).all(x, x.contains('a'))
       16   16  [optional.of(self.s9)].unwrapOpt().size() == 1
        6    4  self.?s9.or(optional.of('a')).value() == 'b'
       14   14  [?self.?s9].size() == 1
       34   34  {?'a': self.?s9}.size() == 1
1844674407370955268    5  self.ls5.first().value().contains('a')
        5    4  self.ls5.last().orValue('a') == 'b'
       69   34  self.ls5.sort() == self.ls5
2308970014328   33  self.ls.sort().size() == 1
      112   34  self.li.sort()[0] == 1
      357   39  self.li.sort().all(x, x > 1)
      112   23  self.lt.sort()[0]
40890564354   20  self.lat.sort()[0] == self.at
      129   56  self.lo4.sortBy(x, x.name)[0].name == 'a'
18446744073709551615   61  self.lo4.sortBy(x, x.name).all(x, x.v.contains('a'))
      234   78  self.li.sortBy(x, -x).size() == 3
      158   78  self.ls5.sortBy(x, x.size()).size() == 3
       65   33  self.ls5.distinct().size() == 3
      164   44  self.ls5.distinct().all(x, x.contains('a'))
       19   19  self.ls5.reverse()[0].contains('a')
       17   17  self.ls5.slice(1, 3).size() == 3
       24   23  self.ls5.slice(1, 3).all(x, x == 'a')
       31   16  self.ls5.slice(self.i, 3).all(x, x == 'a')
       36   25  self.ls5.slice(1, self.i).all(x, x == 'a')
18446744073709551615    -  self.ls5.slice(3, 1).all(x, x == 'a')
       30   22  lists.range(3).all(x, x > 0)
18446744073709551615   24  lists.range(self.i).all(x, x > 0)
18446744073709551615   25  lists.range(self.ls5.size()).all(x, x > 0)
       18    6  sets.contains(self.ls5, ['a'])
  2097163    9  sets.contains(self.ls, ['a', 'b'])
       55   23  sets.equivalent(self.ls5, self.ls5)
       30   14  sets.intersects(self.ls5, self.ls5)
  1000912   10  self.lat.all(x, x > self.at)
  4718589   13  self.ldur.all(x, x > duration('1s'))
   142989    3  self.lat.isSorted()
   786435    5  self.ldur.sum() > duration('1s')
   142992    6  self.lat.max() == self.at
        4    4  dyn(self.s9) == 'a'
        7    4  dyn(self.s9).contains('a')
       24   16  dyn(self.ls5).all(x, x.contains('a'))
       24   16  dyn(self.ls5).all(x, x == 'a')
        3    4  dyn(self.i) == 3
        3    3  self.with__dash__dash__dot__x == 'a'
        4    3  self.with__dash__dash__dot__x.contains('a')
        3    3  self.__namespace__ == 'a'
        3    3  self.namespace == 'a'
        9    4  self.o.s == 'a' && self.o.s.contains('b')
       86   12  self.o.p.q.all(x, x.contains('abc'))
     1814   65  self.o.p.q.exists(x, self.o.p.q.filter(y, y == x).size() > 1)
        6    7  self.o.p == self.o.p
        4    5  self.o == self.o
        6    6  has(self.o) && has(self.o.p) && has(self.o.p.q)
        8    8  !has(self.o) || self.o.p.q.size() > 3
        2    6  self == oldSelf
   314577    7  self.s == oldSelf.s
       20    5  self.s9.contains(oldSelf.s9)
       58   30  oldSelf.ls5.all(x, x in self.ls5)
       58   30  self.ls5.all(x, x in oldSelf.ls5)
        8    4  self.d + 1.0 == 3.0 && -self.d == 3.0
        4    4  uint(self.i) == 3u
       15    2  self.i in [1, 2, 3]
       11    7  self.i in self.li
        5    6  (self.i > 3) == self.t
        3    3  self.s9 == 'a' ? true : false
       22   20  [self.s9 == 'a', true].all(x, x)
9223372036854776574  147  self.ls5.map(x, {'k': x}).all(y, y.k.contains('a'))
      154  102  self.ls5.map(x, [x, 'a']).all(y, y.all(z, z.contains('a')))
      165  104  self.ls5.map(x, [x, 'a']).flatten().all(z, z.contains('a'))
      149   54  self.ls5.map(x, x.split(',')).all(y, y.size() > 1)
      868   27  self.ls5.all(x, x.split(',').all(y, y.contains('a')))
     5271   27  self.lo4.all(x, x.name.split('.').all(y, y.matches('a')))
       47   21  self.lo4.all(x, x.v.size() < 3 && x.name.size() < 3)
940078603967    -  self.lo.all(x, self.lo.all(y, x.name == y.name || x.ports != y.ports))
        4    4  type(self.s9) == string
        8    8  type(self.ls5) == list && type(self.m8) == map
        2    3  self.o != null
       12    2  self.ls5 == []
       32    2  self.m8 == {}
       12   12  size(self.m8) + size(self.ls5) + size(self.s9) > 3
        4    3  duration('1h') == self.dur
        4    3  timestamp('2020-01-01T00:00:00Z') < self.at
  2831161   13  self.s.matches(self.s9)
       14    2  [dyn(1), dyn('a')].size() == 2
       32    2  [[], ['a']].size() == 2
       51    1  [[1], []] == [[]]
       52    2  {'a': [], 'b': [1]}.size() == 1
       72    2  [{'a': 1}, {}].size() == 1
       22    2  '%s'.format([[1, 'a']]) == 'a'
       13    -  '%d'.format([dyn('a')]) == 'a'
       12    2  '%%'.format([]) == 'a'
       12    2  '%.2f'.format([1.0]) == 'a'
       12    2  '%.2d'.format([1]) == 'a'
       12    2  '%e'.format(['NaN']) == 'a'
       14   14  '%s'.format([self.at]) == 'a'
       14   14  '%s'.format([self.lo4]) == 'a'
       12    2  '%s'.format([null]) == 'a'
       13    2  '%s'.format([int]) == 'a'
        4    3  timestamp(3) == self.at
        4    3  duration('-1.5h') == self.dur
        3    -  quantity('x') == quantity('1')
        1    1  has(self.namespace)
        4    3  self.?namespace.orValue('a') == 'a'
        3    3  oldSelf.namespace == 'a'
       12    4  int(self.i) == 1 && uint(self.d) == 1u && double(self.i) == 1.0
        3    -  bool(self.s9)
       13    2  self.t in [true]
        3    3  self.d < 1
        3    3  self.i < 1.5
        6    6  1 < self.d && 2u > self.i
        4    3  self.day > timestamp('2020-01-01T00:00:00Z')
`.trim().split("\n");

Deno.test("validation rules: estimated and actual costs match upstream's", () => {
  for (const line of COSTS) {
    const [, most, actual, rule] = /^ *(\d+) +(\d+|-) {2}(.*)$/.exec(line)!;
    const [compiled] = compileRules({ ...SCHEMA, "x-kubernetes-validations": [{ rule }] }, false);
    const { program } = compiled;
    assert(program !== undefined, `${rule}: ${compiled.problem?.message}`);
    const type = program.environment.variables.get("self")!;
    assert.equal(maxCostOf(program, { root: () => type }), Number(most), rule);
    const self = fromJson(VALUE, type);
    const result = evaluate(program, { self, oldSelf: self }, { costLimit: 1e6 });
    assert.equal(result.kind === "error" ? "-" : String(result.cost), actual, rule);
  }
});

Deno.test("validation rules: a name costs as much as a text of 253 characters", () => {
  const costOf = (field: string) => {
    const rule = `self.${field}.contains('abcdefghijklmnopqrstuvwxyz')`;
    const schema = { ...object({ s: text(253) }), "x-kubernetes-validations": [{ rule }] };
    const { program } = compileRules(schema, true)[0];
    return maxCostOf(program!, { root: () => program!.environment.variables.get("self")! });
  };
  // One more field is selected.
  assert.equal(costOf("metadata.name"), costOf("s") + 1);
});
