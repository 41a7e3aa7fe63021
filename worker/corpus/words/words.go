// Package words cuts passages and queries into the words that the corpus service compares, and applications do not need it. PostgreSQL
// stores and matches them, but its own parser is not used: it drops what stands in angle brackets, keeps paths and addresses in one
// piece, finds no word in Chinese, Japanese or Thai, and depends on the server's locale.
//
// In a script without spaces each character counts as a word, and a query for several is a phrase. That needs no dictionary, and so
// finds names and new words too.
package words

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/blevesearch/snowballstem"
	"github.com/blevesearch/snowballstem/english"
	"github.com/blevesearch/snowballstem/german"
	"github.com/blevesearch/snowballstem/russian"
	"golang.org/x/text/cases"
	"golang.org/x/text/unicode/norm"
)

// Edition names an earlier way of cutting.
//
// Deprecated: a constant cannot change from release to release. Use CurrentEdition.
const Edition = "2"

// CurrentEdition names this way of cutting. Change it with the way: adding a document again then writes its words anew.
func CurrentEdition() string { return "3" }

// maxWord is how much of a word counts, in bytes. PostgreSQL takes 2046.
const maxWord = 200

// word is one word as it is written, and its place in the text in bytes.
type word struct {
	text       string
	begin, end int
	// whole is the one word that this and its neighbour may be the halves of; see closed. Mostly it is empty.
	whole string
}

func cut(text string) (all []word) {
	for at := 0; at < len(text); {
		first, size := utf8.DecodeRuneInString(text[at:])
		end := at + size
		if letter(first) {
			alone := unspaced(first) || vulgar(first)
			rest := strings.TrimLeftFunc(text[end:], func(r rune) bool { return attached(r) || !alone && letter(r) && !unspaced(r) && !vulgar(r) })
			if !alone && len(rest) == len(text)-end { // C++ and C# are not C
				rest = strings.TrimPrefix(strings.TrimPrefix(rest, "++"), "#")
			}
			end = len(text) - len(rest)
			all = append(all, word{text: text[at:end], begin: at, end: end})
		}
		at = end
	}
	for i := 1; i < len(all); i++ {
		if whole := closed(all[i-1].text, text[all[i-1].end:all[i].begin], all[i].text); whole != "" {
			all[i-1].whole, all[i].whole = whole, whole
		}
	}
	return all
}

// closed is the one word that two may stand for, or empty: a word that is hyphenated at the end of a line, K_d for Kd, 10^3 for
// 10³, and 1/2 for ½.
func closed(first, gap, second string) string {
	last, _ := utf8.DecodeLastRuneInString(first)
	next, _ := utf8.DecodeRuneInString(second)
	switch gap {
	case "-\n", "- ", "‐\n":
		if unicode.IsLetter(last) && unicode.IsLetter(next) {
			return first + second
		}
	case "_(", "^(":
		return first + second
	case "_":
		if utf8.RuneCountInString(second) == 1 {
			return first + second
		}
	case "^":
		if unicode.IsDigit(last) && unicode.IsDigit(next) {
			return first + gap + second
		}
		return first + second
	case "/", "⁄":
		if utf8.RuneCountInString(first) == 1 && utf8.RuneCountInString(second) == 1 && unicode.IsNumber(last) && unicode.IsNumber(next) {
			return first + "⁄" + second
		}
	}
	return ""
}

// forms are all lexemes that find the word.
func (w word) forms(withGerman bool) []string {
	if w.whole == "" {
		return lexemes(w.text, withGerman)
	}
	return append(lexemes(w.text, withGerman), stems(w.whole, withGerman)...)
}

// letter includes the radicals of Han, which a PDF may have in the place of characters.
func letter(r rune) bool {
	return unicode.IsLetter(r) || unicode.IsDigit(r) || r >= utf8.RuneSelf && (unicode.In(r, unicode.Nl, unicode.Han) || smallDigit(r) || vulgar(r))
}

// vulgar reports a fraction that is one character, such as ½.
func vulgar(r rune) bool { return r >= '¼' && r <= '¾' || r >= '⅐' && r <= '⅞' }

// smallDigit is a part of the word in CO₂, and none as the mark of a footnote. So a word is found with it and without.
func smallDigit(r rune) bool {
	return r >= '²' && r <= '₉' && strings.ContainsRune("⁰¹²³⁴⁵⁶⁷⁸⁹₀₁₂₃₄₅₆₇₈₉", r)
}

// small reports a superscript or a subscript, letters included.
func small(r rune) bool {
	return r >= '²' && (smallDigit(r) || unicode.Is(unicode.Lm, r) && unicode.Is(unicode.Latin, r))
}

// attached reports what belongs to the letter before it.
func attached(r rune) bool {
	return r >= utf8.RuneSelf && (unicode.In(r, unicode.M, unicode.Cf) || r == 'ﾞ' || r == 'ﾟ')
}

// unspaced reports the scripts without spaces. Korean has them, but not before its particles.
func unspaced(r rune) bool {
	return r >= 'ก' && (r == 'ー' || r == 'ｰ' || unicode.In(r, unicode.Han, unicode.Hiragana, unicode.Katakana, unicode.Hangul,
		unicode.Thai, unicode.Lao, unicode.Khmer, unicode.Myanmar))
}

// scriptedNumber finds a digit that is followed by a superscript or a subscript digit.
var scriptedNumber = regexp.MustCompile(`\d[⁰¹²³⁴⁵⁶⁷⁸⁹₀₁₂₃₄₅₆₇₈₉]`)

// fold removes what people do not type: case, width, ligatures, accents. 10³ becomes 10^3, and so stays apart from 103.
func fold(text string) string {
	if len(text) == utf8.RuneCountInString(text) {
		return strings.ToLower(text[:min(len(text), maxWord)])
	}
	if strings.ContainsFunc(text, smallDigit) {
		text = scriptedNumber.ReplaceAllStringFunc(text, func(pair string) string {
			if pair[1:] >= "₀" {
				return pair[:1] + "_" + pair[1:]
			}
			return pair[:1] + "^" + pair[1:]
		})
	}
	var out strings.Builder
	for _, r := range norm.NFKD.String(cases.Fold().String(norm.NFKC.String(text))) {
		// To the stemmer й is a letter of its own.
		if out.Len() < maxWord && (!optional(r) || r == '\u0306' && strings.HasSuffix(out.String(), "и")) {
			out.WriteString(typed(r))
		}
	}
	if out.Len() == 0 {
		return "_"
	}
	return norm.NFC.String(out.String())
}

// optional reports accents, the vowels of Hebrew and Arabic, and invisible characters. The marks of other scripts make the word.
func optional(r rune) bool {
	return r < '\u0700' && unicode.Is(unicode.Mn, r) || r == '\u0640' || unicode.In(r, unicode.Cf, unicode.Variation_Selector)
}

// typed spells the letters that Unicode does not take apart.
func typed(r rune) string {
	if i := slices.Index([]rune("æœøłđðıþ"), r); i >= 0 {
		return []string{"ae", "oe", "o", "l", "d", "d", "i", "th"}[i]
	}
	return string(r)
}

// stems are the forms by which a word is compared. The German one is marked, or "tower" would find "tow".
func stems(text string, withGerman bool) []string {
	folded := fold(text)
	stem := func(by func(*snowballstem.Env) bool, form string) string {
		env := snowballstem.NewEnv(form)
		by(env)
		return env.Current()
	}
	switch first, _ := utf8.DecodeRuneInString(folded); {
	case unicode.Is(unicode.Cyrillic, first):
		return []string{stem(russian.Stem, folded)}
	case first < 'a' || first > 'z':
		return []string{folded}
	case !withGerman:
		return []string{stem(english.Stem, folded)}
	}
	plain := folded
	for _, umlaut := range []string{"ae", "oe", "ue"} {
		plain = strings.ReplaceAll(plain, umlaut, umlaut[:1])
	}
	return []string{stem(english.Stem, folded), "de " + stem(german.Stem, plain)}
}

// lexemes are all that find a word: its stems, and those of its parts, such as "HTTP", "Server" and "2" in HTTPServer2.
func lexemes(text string, withGerman bool) []string {
	all, runes, begin := stems(text, withGerman), []rune(text+" "), 0
	last := len(runes) - 1
	for i := 1; i < last; i++ {
		before, r, after := runes[i-1], runes[i], runes[i+1]
		if unicode.IsDigit(before) != unicode.IsDigit(r) || small(before) != small(r) ||
			unicode.IsUpper(r) && (unicode.IsLower(before) || unicode.IsLower(after)) {
			all, begin = append(all, stems(string(runes[begin:i]), withGerman)...), i
		}
	}
	if begin > 0 {
		all = append(all, stems(string(runes[begin:last]), withGerman)...)
	}
	return all
}

// Words that say nothing about a subject, each between spaces. Those that mean something in another of the languages are not here.
const (
	commonEnglish = " a about an and are as at be been but by can could did do does for from had has have he her his how i if in into is it " +
		"its me my of on or our s she should so than that the their them then there these they this those to was we were what when where " +
		"which who why will with would you your "
	commonGerman = " aber als auch auf aus bei das dass dem der des ein eine einem einen einer eines für ich im ist nach nicht oder sich sie sind " +
		"und vom von wann warum welche wer werden wie wir wird wo zu zum zur "
	// fillers are the other words that PostgreSQL ignores in English. They count, unless nothing is found with them.
	fillers = " above after again against all am any because before being below between both doing don down during each few further " +
		"having here hers herself him himself itself just more most myself no nor not now off once only other ours ourselves out over own same " +
		"some such t theirs themselves through too under until up very while whom yours yourself yourselves "
	commonRussian = " а в где для за и из или к как какой когда кто ли на но о от по почему с у что это "
)

func among(list, text string) bool { return strings.Contains(list, " "+strings.ToLower(text)+" ") }

// inGerman judges a passage by its common words.
func inGerman(all []word) bool {
	lead := 0
	for _, w := range all {
		switch {
		case among(" an in so was will ", w.text): // both have these
		case among(commonEnglish, w.text):
			lead--
		case among(commonGerman+"die den mit ", w.text), strings.ContainsAny(w.text, "äöüßÄÖÜ"):
			lead++
		}
	}
	return lead > 0
}

// Vector is the tsvector of a passage, as text. The words of the heading weigh more.
func Vector(heading, body string) string {
	var out strings.Builder
	head, rest := cut(heading), cut(body)
	withGerman := inGerman(rest)
	for i, w := range append(head, rest...) {
		position := strconv.Itoa(i + 2) // with a gap, so that no phrase reaches from the heading into the body
		if i < len(head) {
			position = strconv.Itoa(i+1) + "A"
		}
		for _, lexeme := range w.forms(withGerman) {
			out.WriteString(quoted(lexeme) + ":" + position + " ")
		}
	}
	// A hyphenated word takes two positions, which would break a phrase around it. So its neighbours follow again, with it as one.
	for i, w := range dehyphenated(body, rest) {
		if w.text != "" {
			for _, lexeme := range stems(w.text, withGerman) {
				out.WriteString(quoted(lexeme) + ":" + strconv.Itoa(len(head)+len(rest)+3+i) + " ")
			}
		}
	}
	return out.String()
}

// dehyphenated returns the words of a text with those that are broken at the end of a line as one. Only the words near such a
// break have their text.
func dehyphenated(text string, all []word) (near []word) {
	const reach = 4
	if !strings.Contains(text, "-\n") {
		return nil
	}
	var joined []word
	var breaks []int
	for i := 0; i < len(all); i++ {
		w := all[i]
		if w.whole != "" && i+1 < len(all) && text[w.end:all[i+1].begin] == "-\n" {
			w.text, breaks = w.whole, append(breaks, len(joined))
			i++
		}
		joined = append(joined, w)
	}
	near = make([]word, len(joined))
	for _, at := range breaks {
		begin := max(0, at-reach)
		copy(near[begin:], joined[begin:min(len(joined), at+reach+1)])
	}
	return near
}

func quoted(lexeme string) string {
	return "'" + strings.ReplaceAll(strings.ReplaceAll(lexeme, `\`, `\\`), "'", "''") + "'"
}
