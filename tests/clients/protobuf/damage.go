// Changes encoded objects: cuts, wrong bytes, and valid fields that encoders don't write.
package main

import (
	"encoding/binary"
	"math/rand"
	"slices"

	"k8s.io/apimachinery/pkg/runtime"
)

const magicBytes = 4

var unknownFields = [][]byte{
	{0xc0, 0x3e, 0x96, 0x01},                         // varint
	{0xc1, 0x3e, 1, 2, 3, 4, 5, 6, 7, 8},             // 64 bits
	{0xc2, 0x3e, 2, 0xff, 0xfe},                      // bytes
	{0xc3, 0x3e, 0x08, 1, 0x13, 0x14, 0xc4, 0x3e},    // group in a group
	{0xc5, 0x3e, 1, 2, 3, 4},                         // 32 bits
	{0xf8, 0xff, 0xff, 0xff, 0x3f, 0},                // highest number
	{0xf8, 0xff, 0xff, 0xff, 0x7f, 0},                // negative number
	{0xc4, 0x3e},                                     // end without a group
	{0xc2, 0x3e, 0xff, 0xff, 0xff, 0xff, 0xff, 0x7f}, // huge length
}

// Returns the name of the damage and the new body. `other` is another object of the same kind.
func damage(random *rand.Rand, body, other []byte) (string, []byte) {
	if random.Intn(12) == 0 {
		name, changed := damageHere(random, body[magicBytes:])
		return "envelope: " + name, slices.Concat(body[:magicBytes], changed)
	}
	var envelope, second runtime.Unknown
	must(0, envelope.Unmarshal(body[magicBytes:]))
	must(0, second.Unmarshal(other[magicBytes:]))
	name := "two objects"
	if random.Intn(12) == 0 {
		envelope.Raw = slices.Concat(envelope.Raw, second.Raw)
	} else {
		name, envelope.Raw = damageWithin(random, envelope.Raw)
	}
	return name, slices.Concat(body[:magicBytes], must(envelope.Marshal()))
}

// Damages a message or one within it; the lengths around that one stay right.
func damageWithin(random *rand.Rand, message []byte) (string, []byte) {
	fields := split(message)
	for _, i := range random.Perm(len(fields)) {
		tag, tagBytes := binary.Uvarint(fields[i])
		_, lengthBytes := binary.Uvarint(fields[i][tagBytes:])
		if tag&7 != 2 || len(split(fields[i][tagBytes+lengthBytes:])) == 0 || random.Intn(3) == 0 {
			continue
		}
		name, inner := damageWithin(random, fields[i][tagBytes+lengthBytes:])
		fields[i] = slices.Concat(fields[i][:tagBytes], binary.AppendUvarint(nil, uint64(len(inner))), inner)
		return name, slices.Concat(fields...)
	}
	return damageHere(random, message)
}

func damageHere(random *rand.Rand, message []byte) (string, []byte) {
	fields := split(message)
	if len(fields) == 0 {
		return "unknown field", pick(random, unknownFields)
	}
	at, i := random.Intn(len(message)), random.Intn(len(fields))
	tag, tagBytes := binary.Uvarint(fields[i])
	replace := func(parts ...[]byte) []byte { return slices.Concat(slices.Replace(fields, i, i+1, parts...)...) }
	switch random.Intn(9) {
	case 0:
		return "cut", message[:at]
	case 1:
		return "wrong byte", slices.Concat(message[:at], []byte{byte(random.Intn(256))}, message[at+1:])
	case 2:
		return "wrong tag", replace(binary.AppendUvarint(nil, tag^1<<random.Intn(7)), fields[i][tagBytes:])
	case 3:
		return "unknown field", replace(pick(random, unknownFields), fields[i])
	case 4:
		return "missing field", replace()
	case 5:
		return "repeated field", slices.Concat(message, fields[i])
	case 6:
		random.Shuffle(len(fields), func(a, b int) { fields[a], fields[b] = fields[b], fields[a] })
		return "other order", slices.Concat(fields...)
	case 7:
		value := binary.AppendUvarint(nil, random.Uint64()>>random.Intn(64))
		if random.Intn(2) == 0 {
			return "any integer", replace(binary.AppendUvarint(nil, tag&^7), value)
		}
		return "packed integer", replace(binary.AppendUvarint(nil, tag&^7|2), []byte{byte(len(value))}, value)
	default:
		// Up to eleven bytes, which is one too many.
		long := binary.AppendUvarint(nil, tag)
		for count := 1 + random.Intn(10); count > 0; count-- {
			long[len(long)-1] |= 0x80
			long = append(long, 0)
		}
		return "long tag", replace(long, fields[i][tagBytes:])
	}
}

// Returns the fields with their tags; none if the bytes are not a message.
func split(message []byte) (fields [][]byte) {
	for len(message) > 0 {
		tag, tagBytes := binary.Uvarint(message)
		if tagBytes <= 0 || tag < 8 {
			return nil
		}
		value, valueBytes := binary.Uvarint(message[tagBytes:])
		size := uint64(tagBytes + valueBytes)
		switch {
		case tag&7 == 1:
			size = uint64(tagBytes + 8)
		case valueBytes <= 0 || tag&7 > 2:
			return nil
		case tag&7 == 2:
			size += min(value, uint64(len(message)))
		}
		if size > uint64(len(message)) {
			return nil
		}
		fields, message = append(fields, message[:size]), message[size:]
	}
	return fields
}
