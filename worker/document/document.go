// Package document turns a document's bytes into plain text for the bundled services, and applications do not need it. It finds out
// which format it is, which encoding, what its title and its headings are.
//
// The bytes decide, not the name or the media type: a PDF that is called notes.txt is a PDF. The text that
// comes out is valid UTF-8 in NFC, with no control character but the line feed (PostgreSQL stores no NUL, and a snippet may
// reach a terminal), paragraphs apart by one empty line. Scripts, styles, comments, attributes and front matter are dropped;
// so are files that are embedded as base64. Every other word of the document is kept, in order. Superscripts, subscripts and
// equations are written so that they keep their meaning, as in 10³, H₂O and (a+b)/2. A table has one line for each row, with " | "
// between its cells, and the items of a numbered list keep their numbers.
//
// It reads plain text, Markdown, HTML, XHTML, XML, JSON, PDF and DOCX. Errors carry a refusal.Code. A document that was read
// only in part, or by a guess, has Warnings.
//
// Documents that are known to cost far more than their size are refused, but only a process can be held to a bound: give the
// bytes of strangers to package confine.
package document

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/klippa-app/go-pdfium"

	"github.com/kesita/platform/worker/document/refusal"
)

const (
	// maxName is the longest title or section name in characters. A longer heading is a paragraph.
	maxName = 200
	// maxFirstLine is the longest first line of a plain text that is taken for its title, in characters.
	maxFirstLine = 120
)

// Document is what one file says.
type Document struct {
	// Title is never empty and one line of at most 200 characters.
	Title string
	// Sections are in the order of the document; there is at least one.
	Sections []Section
	// Warnings tell a person where the text may be wrong or incomplete, such as a guessed encoding or pages without text. They
	// never quote the document. Most documents have none.
	Warnings []string
}

// Text is the whole document as plain text, with each heading as a paragraph.
func (d Document) Text() string {
	var paragraphs []string
	for _, section := range d.Sections {
		if section.Name != "" && section.Name != section.Text {
			paragraphs = append(paragraphs, section.Name)
		}
		paragraphs = append(paragraphs, section.Text)
	}
	return strings.Join(paragraphs, "\n\n")
}

// Section is the text below one heading.
type Section struct {
	// Name is the heading, empty for text before the first one. One line of at most 200 characters.
	Name string
	// Text is never empty: a heading with nothing below it is its own text. Paragraphs are apart by "\n\n".
	Text string
}

// Hint is what is known about a document besides its bytes. Both may be empty.
type Hint struct {
	// Name is the last part of its path, with the extension.
	Name string
	// MediaType is a Content-Type, with parameters.
	MediaType string
}

// Read reads r to its end and returns what the document says. Errors: those of Reader.Parse, r's own.
func Read(ctx context.Context, r io.Reader, hint Hint) (Document, error) {
	raw, err := io.ReadAll(r)
	if err != nil {
		return Document{}, err
	}
	var reader Reader
	defer reader.Close()
	return reader.Parse(ctx, raw, hint)
}

// Reader reads one document after the other, and keeps the PDF engine between them. The zero value is ready. It is not safe for
// concurrent use.
type Reader struct {
	pdfs   int
	engine pdfium.Pool
}

// Close frees the reader's memory.
func (r *Reader) Close() {
	if r.engine != nil {
		_ = r.engine.Close() // it holds only memory
	}
}

// Parse returns what a document says. Errors: ctx's, and the refusals Binary, Encoding, Unsupported, Damaged, NoText, TooComplex
// and Internal.
func (r *Reader) Parse(ctx context.Context, raw []byte, hint Hint) (_ Document, err error) {
	defer func() {
		if value := recover(); value != nil {
			err = refusalOf(value)
		}
	}()
	out := &builder{room: maxText(len(raw))}
	switch {
	case isPDF(raw, hint):
		err = r.readPDF(ctx, out, raw)
	case bytes.HasPrefix(raw, []byte("PK\x03\x04")):
		err = readArchive(ctx, out, raw, hint)
	default:
		err = readText(ctx, out, raw, hint)
	}
	if err != nil {
		return Document{}, cmp.Or(ctx.Err(), err) // a parser that was stopped has found no fault
	}
	return out.document(hint.Name)
}

func readText(ctx context.Context, out *builder, raw []byte, hint Hint) error {
	if err := refuseBinary(raw); err != nil {
		return err
	}
	text, err := decode(out, raw, hint.MediaType)
	if err != nil {
		return err
	}
	found, err := formatOf(text, hint)
	if err != nil {
		return err
	}
	const emptyURI = "data:," // a link stays a link, and the parser need not hold the file
	switch found {
	case formatMarkdown:
		return readMarkdown(ctx, out, withoutDataURIs(text, emptyURI))
	case formatHTML, formatXHTML:
		return readHTML(ctx, out, withoutDataURIs(text, emptyURI), found == formatXHTML)
	case formatXML:
		return readXML(ctx, out, text)
	case formatQuoted:
		out.paragraph(resolveStrings(ctx, text, 0))
	case formatProperties:
		out.paragraph(unescape(text))
	case formatTabSeparated:
		readPlain(out, tabSeparated(withShownHyphens(text), out.room))
	default:
		readPlain(out, withColumns(withShownHyphens(resolveJSON(ctx, text)), out.room, true))
	}
	return ctx.Err()
}

// builder collects a document's text in order.
type builder struct {
	title    string // said by the document itself, apart from its text
	heading  string // the first heading
	top      int    // the level of that heading
	room     int    // bytes of text that may still come
	sections []Section
	name     string
	text     strings.Builder
	warnings []string
	tables   []*table // those that are open, the innermost last
}

// warn adds a warning, unless the document has it already.
func (b *builder) warn(format string, args ...any) {
	if warning := fmt.Sprintf(format, args...); !slices.Contains(b.warnings, warning) {
		b.warnings = append(b.warnings, warning)
	}
}

// block adds a heading, or with level 0 a paragraph, to the open table or else to the document.
func (b *builder) block(level int, text string) {
	b.place(len(b.tables)-1, block{level: level, text: text})
}

// headed starts a section. A heading that is too long to be a name is text.
func (b *builder) headed(level int, heading string) {
	heading = oneLine(heading)
	if heading == "" {
		return
	}
	if utf8.RuneCountInString(heading) > maxName {
		b.paragraph(heading)
		return
	}
	b.close()
	b.take(heading)
	b.name = heading
	if b.heading == "" || level < b.top {
		b.heading, b.top = heading, level
	}
}

// paragraph adds text that stands alone.
func (b *builder) paragraph(text string) {
	text = tidy(text)
	if rest := withoutBinary(text); len(rest) != len(text) {
		text = tidy(rest)
		b.warn("encoded data, such as base64, was left out")
	}
	if text == "" {
		return
	}
	b.take(text)
	if b.text.Len() > 0 {
		b.text.WriteString("\n\n")
	}
	b.text.WriteString(text)
}

func (b *builder) take(text string) {
	if strings.Contains(text, string(utf8.RuneError)) {
		b.warn("some characters could not be read, and are shown as \ufffd")
	}
	b.room -= len(text) + len("\n\n")
	within(b.room >= 0, tooMuchText)
}

func (b *builder) close() {
	if b.text.Len() == 0 && b.name != "" {
		b.paragraph(b.name)
	}
	if b.text.Len() > 0 {
		within(len(b.sections) < maxSections, "too many headings")
		b.sections = append(b.sections, Section{Name: b.name, Text: b.text.String()})
	}
	b.name = ""
	b.text.Reset()
}

func (b *builder) document(name string) (Document, error) {
	b.close()
	if len(b.sections) == 0 {
		return Document{}, refusal.NoText
	}
	title := cmp.Or(oneLine(b.title), b.heading, oneLine(strings.TrimSuffix(name, path.Ext(name))), "untitled")
	return Document{Title: cut(title), Sections: b.sections, Warnings: b.warnings}, nil
}

// readPlain takes the first line for the title when it stands alone or is short.
func readPlain(out *builder, text string) {
	out.paragraph(text)
	first, _, _ := strings.Cut(out.text.String(), "\n")
	if utf8.RuneCountInString(first) <= maxFirstLine {
		out.title = first
	}
}

// cut shortens a title at the end of a word.
func cut(title string) string {
	if utf8.RuneCountInString(title) <= maxName {
		return title
	}
	short := fmt.Sprintf("%.*s", maxName-1, title)
	if space := strings.LastIndexByte(short, ' '); space > 0 {
		short = short[:space]
	}
	return short + "…"
}
