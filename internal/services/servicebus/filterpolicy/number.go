package filterpolicy

import (
	"cmp"
	"math/big"
	"strings"
)

// maxExponentDigits bounds the work for an exponent. It is more than a whole filter can have, so an attribute with a
// longer one is still on the right side of every number in a filter.
const maxExponentDigits = 20_000

// number is the exact decimal sign * 0.digits * 10^exponent. The power is never calculated, so 1e999999999 costs as much as 1.
type number struct {
	sign     int    // The other fields are unused if it is 0.
	digits   string // It neither begins nor ends with 0.
	exponent *big.Int
}

// parseNumber takes a number from JSON, or the value of a Number attribute that a send has checked.
func parseNumber(text string) number {
	mantissa, exponent, _ := strings.Cut(strings.ToLower(text), "e")
	sign, mantissa := cutSign(mantissa)
	whole, fraction, _ := strings.Cut(mantissa, ".")
	digits := strings.TrimLeft(whole+fraction, "0")
	if digits == "" {
		return number{}
	}
	n := number{sign: sign, digits: strings.TrimRight(digits, "0"), exponent: big.NewInt(int64(len(digits) - len(fraction)))}
	if exponent != "" {
		n.exponent.Add(n.exponent, parseExponent(exponent))
	}
	return n
}

func parseExponent(text string) *big.Int {
	sign, digits := cutSign(text)
	digits = strings.TrimLeft(digits, "0")
	exponent, isValid := new(big.Int).SetString(digits[:min(len(digits), maxExponentDigits)], 10)
	if !isValid { // It has only zeros.
		return new(big.Int)
	}
	if sign < 0 {
		exponent.Neg(exponent)
	}
	return exponent
}

func cutSign(text string) (sign int, rest string) {
	if rest, isNegative := strings.CutPrefix(text, "-"); isNegative {
		return -1, rest
	}
	return 1, strings.TrimPrefix(text, "+")
}

// compare returns -1, 0 or 1, as cmp.Compare does.
func (n number) compare(other number) int {
	if n.sign != other.sign || n.sign == 0 {
		return cmp.Compare(n.sign, other.sign)
	}
	return n.sign * cmp.Or(n.exponent.Cmp(other.exponent), strings.Compare(n.digits, other.digits))
}
