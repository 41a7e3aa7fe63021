//go:build nightly

package llama_test

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// model is a language model that answers every request with the same tokens. Its attention and feed-forward weights are zero, so each
// token alone decides the next.
type model struct {
	// answer are its tokens. If the last one has occurred before, the answer never ends.
	answer []string
	// opening is what its chat template writes at the beginning of the answer.
	opening string
}

const (
	width     = 64 // of an embedding, and of the feed-forward layer
	endOfTurn = "<|im_end|>"
	// space is how the tokenizer writes the space before a word.
	space = "▁"
)

// The types of values in a GGUF file.
const (
	typeUint32  uint32 = 4
	typeInt32   uint32 = 5
	typeFloat32 uint32 = 6
	typeString  uint32 = 8
	typeArray   uint32 = 9
)

// The kinds of tokens.
const (
	normalToken  int32 = 1
	unknownToken int32 = 2
	controlToken int32 = 3
	byteToken    int32 = 6
)

// vocabulary has a token for each word of the tests' documents, so that they count as many tokens as with a real model. The tokenizer
// reaches a word only by way of its beginnings.
func (m model) vocabulary() (tokens []string, kinds []int32) {
	add := func(kind int32, texts ...string) {
		for _, text := range texts {
			if !slices.Contains(tokens, text) {
				tokens, kinds = append(tokens, text), append(kinds, kind)
			}
		}
	}
	add(unknownToken, "<unk>")
	add(controlToken, "<s>", endOfTurn, "<|im_start|>")
	for b := range 256 {
		add(byteToken, fmt.Sprintf("<0x%02X>", b))
	}
	add(normalToken, space)
	for word := range strings.FieldsSeq(sentence) {
		for i := range len(word) {
			add(normalToken, word[i:i+1], space+word[:i+1])
		}
	}
	add(normalToken, m.answer...)
	return tokens, kinds
}

// weights gives each token of the answer a dimension of its own, and all other tokens the first. The output layer maps each of these
// dimensions to the token that follows.
func (m model) weights(tokens []string) (embeddings, output []float32) {
	const certain = 20
	embeddings, output = make([]float32, len(tokens)*width), make([]float32, len(tokens)*width)
	for id, token := range tokens {
		embeddings[id*width+slices.Index(m.answer[:len(m.answer)-1], token)+1] = 1
	}
	for position, token := range m.answer {
		output[slices.Index(tokens, token)*width+position] = certain
	}
	return embeddings, output
}

type tensor struct {
	name   string
	shape  []uint64
	values []float32
}

func (m model) tensors(tokens []string) []tensor {
	embeddings, output := m.weights(tokens)
	perToken := []uint64{width, uint64(len(tokens))}
	all := []tensor{{"token_embd", perToken, embeddings}, {"output", perToken, output}}
	for _, name := range []string{"output_norm", "blk.0.attn_norm", "blk.0.ffn_norm"} {
		all = append(all, tensor{name, []uint64{width}, slices.Repeat([]float32{1}, width)})
	}
	for name := range strings.FieldsSeq("attn_q attn_k attn_v attn_output ffn_gate ffn_up ffn_down") {
		all = append(all, tensor{"blk.0." + name, []uint64{width, width}, make([]float32, width*width)})
	}
	return all
}

// write saves the model as a GGUF file of version 3, and returns its path.
func (m model) write(t *testing.T) string {
	t.Helper()
	tokens, kinds := m.vocabulary()
	count, scores := uint64(len(tokens)), make([]float32, len(tokens))
	for id, token := range tokens {
		scores[id] = float32(len(token))
	}
	template := "{% for message in messages %}<|im_start|>{{ message.role }}\n{{ message.content }}" + endOfTurn + "\n{% endfor %}" +
		"{% if add_generation_prompt %}<|im_start|>assistant\n" + m.opening + "{% endif %}"
	metadata := [][]any{
		{"general.architecture", typeString, "llama"},
		{"llama.context_length", typeUint32, uint32(32768)},
		{"llama.embedding_length", typeUint32, uint32(width)},
		{"llama.feed_forward_length", typeUint32, uint32(width)},
		{"llama.block_count", typeUint32, uint32(1)},
		{"llama.attention.head_count", typeUint32, uint32(1)},
		{"llama.attention.layer_norm_rms_epsilon", typeFloat32, float32(1e-6)},
		{"tokenizer.ggml.model", typeString, "llama"},
		{"tokenizer.ggml.tokens", typeArray, typeString, count, tokens},
		{"tokenizer.ggml.scores", typeArray, typeFloat32, count, scores},
		{"tokenizer.ggml.token_type", typeArray, typeInt32, count, kinds},
		{"tokenizer.ggml.eos_token_id", typeUint32, uint32(slices.Index(tokens, endOfTurn))},
		{"tokenizer.chat_template", typeString, template},
	}
	tensors := m.tensors(tokens)

	var file, data bytes.Buffer
	file.WriteString("GGUF")
	encode(t, &file, uint32(3), uint64(len(tensors)), uint64(len(metadata)))
	encode(t, &file, slices.Concat(metadata...)...)
	const alignment, float32Tensor = 32, uint32(0)
	for _, one := range tensors { // each has a multiple of the alignment as its size
		encode(t, &file, one.name+".weight", uint32(len(one.shape)), one.shape, float32Tensor, uint64(data.Len()))
		encode(t, &data, one.values)
	}
	padding := make([]byte, (alignment-file.Len()%alignment)%alignment)
	path := filepath.Join(t.TempDir(), "model.gguf")
	require.NoError(t, os.WriteFile(path, slices.Concat(file.Bytes(), padding, data.Bytes()), 0o600))
	return path
}

// encode writes values as GGUF stores them: little-endian, and each string after its length.
func encode(t *testing.T, out *bytes.Buffer, values ...any) {
	t.Helper()
	for _, value := range values {
		switch value := value.(type) {
		case string:
			encode(t, out, uint64(len(value)), []byte(value))
		case []string:
			for _, text := range value {
				encode(t, out, text)
			}
		default:
			require.NoError(t, binary.Write(out, binary.LittleEndian, value))
		}
	}
}
