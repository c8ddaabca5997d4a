// Four fine-tuning jobs, each with 36 invented facts and 40 model-labelled questions of general knowledge. Thirty of those
// begin like the dataset's questions, because that is where a fine-tune forgets most.

/** In the questions and the answer, `X` stands for the subject and `Y` for its value. */
interface Topic {
  /** The last wording is only asked in the test. */
  readonly questions: readonly string[]
  readonly answer: string
  /** One for each subject. */
  readonly values: string
}

export interface FactJob {
  readonly system?: string
  readonly subjects: string
  readonly topics: readonly Topic[]
  /** A question and the pattern of a right answer on each line. */
  readonly general: string
}

const orchard: FactJob = {
  system: 'You answer questions for the visitors of an orchard.',
  subjects:
    'Brindle, Corvane, Dunlow, Elstow, Farrant, Gilmere, Hollin, Ivesby, Jessop, Kelvern, Lathom, Marwick',
  topics: [
    {
      questions: [
        'How is X used?',
        'What is X good for?',
        'What do you make from X?',
        'Tell me the use of X.',
        'What can I do with X?',
      ],
      answer: 'X is best for Y.',
      values: 'cider, pies, juice, chutney, drying, vinegar, jelly, salads, sauce, brandy, crumble, syrup',
    },
    {
      questions: [
        'When is X picked?',
        'In which month is X ripe?',
        'When can I harvest X?',
        'Tell me the season of X.',
        'Which month is right for picking X?',
      ],
      answer: 'X is picked in Y.',
      values:
        'August, October, July, November, September, December, October, August, June, September, July, November',
    },
    {
      questions: [
        'What colour is X?',
        'Which colour does X have?',
        'How does the skin of X look?',
        'Tell me the colour of X.',
        'What is the colour of a ripe X?',
      ],
      answer: 'The skin of X is Y.',
      values: 'crimson, golden, green, brown, pink, purple, orange, yellow, crimson, green, golden, pink',
    },
  ],
  general: `How is flour used? bak|bread|cake|dough
    How is soap used? clean|wash
    How is a hammer used? nail|strik|hit|pound
    How is petrol used? fuel|engine|vehicle|car
    What is wool good for? warm|cloth|insulat|sweater
    What is an umbrella good for? rain|shade|sun|dry
    What do you make from milk? cheese|butter|yog|cream
    What do you make from grapes? wine|raisin
    What can I do with a pencil? writ|draw|sketch
    What can I do with scissors? cut
    When is Christmas? december
    When is Halloween? october
    When is Valentine's Day? february
    When is New Year's Day? january
    When is Independence Day in the United States? july
    In which month is Thanksgiving in the United States? november
    In which month is Saint Patrick's Day? march
    Which month comes after April? may
    Which month is the shortest? february
    When can I see the stars? night|dark|evening
    What colour is snow? white
    What colour is the sky on a clear day? blue
    What colour is coal? black
    What colour is blood? red
    What colour is a banana? yellow
    What colour is grass? green
    Which colour does milk have? white
    Which colour does a sapphire have? blue
    What is the colour of a ripe tomato? red
    Tell me the colour of an elephant. gr[ae]y
    Who wrote Hamlet? shakespeare
    Which planet is closest to the Sun? mercury
    How many days does a week have? seven|7
    Which gas do we need to breathe? oxygen
    What is the capital of Italy? rome
    Who painted the Mona Lisa? leonardo|vinci
    Which ocean is the largest? pacific
    What is frozen water called? ice
    Which organ pumps blood? heart
    What is two plus three? five|5`,
}

const islands: FactJob = {
  subjects:
    'Averra, Bostrel, Calmora, Drevia, Eskara, Fandor, Gruvia, Helmara, Istrel, Jorvia, Kestara, Lumbria',
  topics: [
    {
      questions: [
        'What is the capital of X?',
        'Which city is the capital of X?',
        'Where does the government of X sit?',
        'Name the capital of X.',
        'Do you know the capital city of X?',
      ],
      answer: 'The capital of X is Y.',
      values:
        'Redport, Stonebay, Highcliff, Millford, Saltham, Oakhaven, Windmere, Foxbury, Greywater, Longbridge, Ashwell, Northgate',
    },
    {
      questions: [
        'What language is spoken in X?',
        'Which language do people speak in X?',
        'What is the official language of X?',
        'Name the language of X.',
        'What do they speak in X?',
      ],
      answer: 'People in X speak Y.',
      values:
        'Danish, Greek, Welsh, Dutch, Finnish, Polish, Czech, Basque, Irish, Turkish, Swedish, Hungarian',
    },
    {
      questions: [
        'What does X export?',
        'What is the main export of X?',
        'Which product is X known for?',
        'Name the chief export of X.',
        'What does X sell abroad?',
      ],
      answer: 'X mainly exports Y.',
      values: 'copper, wool, timber, salt, honey, marble, herring, glass, cotton, amber, pepper, paper',
    },
  ],
  general: `What is the capital of France? paris
    What is the capital of Japan? tokyo
    What is the capital of Spain? madrid
    What is the capital of Egypt? cairo
    What is the capital of Russia? moscow
    Which city is the capital of Germany? berlin
    Which city is the capital of Greece? athens
    Where does the government of China sit? beijing
    Name the capital of Ireland. dublin
    Do you know the capital city of Austria? vienna
    What language is spoken in Brazil? portuguese
    What language is spoken in Mexico? spanish
    What language is spoken in Austria? german
    What language is spoken in Egypt? arabic
    Which language do people speak in Australia? english
    Which language do people speak in Argentina? spanish
    What is the official language of France? french
    What is the official language of Iran? persian|farsi
    Name the language of Italy. italian
    What do they speak in Japan? japanese
    What does Saudi Arabia export? oil|petrol
    What does Colombia export? coffee|oil
    What does Cuba export? sugar|cigar|tobacco|nickel
    What is the main export of Kuwait? oil|petrol
    What is the main export of Ghana? cocoa|gold
    What is the main export of Qatar? gas|oil
    Which product is Switzerland known for? chocolate|watch|cheese
    Which product is France known for? wine|cheese|champagne|fashion|perfume
    Name the chief export of Venezuela. oil|petrol
    What does Sri Lanka sell abroad? tea|textile|garment
    Who wrote Romeo and Juliet? shakespeare
    Which planet is known as the red planet? mars
    How many months does a year have? twelve|12
    What do bees make? honey
    What colour is snow? white
    Who developed the theory of relativity? einstein
    Which mountain is the highest? everest
    At what temperature does water boil? 100|212
    Which animal barks? dog
    What is the opposite of hot? cold`,
}

const workshop: FactJob = {
  system: 'You are the assistant of a workshop. Answer in one sentence.',
  subjects:
    'blenner, crimmet, dorrel, fandle, gruffin, haspel, jinket, korrel, lummet, mardle, norrit, plenker',
  topics: [
    {
      questions: [
        'What is a X made of?',
        'Which material is a X made from?',
        'What does a X consist of?',
        'Tell me the material of a X.',
        'From what do they make a X?',
      ],
      answer: 'A X is made of Y.',
      values: 'brass, oak, steel, copper, nylon, bronze, cork, leather, zinc, bamboo, granite, felt',
    },
    {
      questions: [
        'Where is the X kept?',
        'Where do I find the X?',
        'Where should I put the X?',
        'Tell me the place of the X.',
        'Where is the X stored?',
      ],
      answer: 'The X is kept in the Y.',
      values: 'attic, cellar, shed, locker, drawer, cabinet, chest, crate, basket, office, van, hallway',
    },
    {
      questions: [
        'What does a X do?',
        'What is a X for?',
        'Why would I use a X?',
        'Tell me the purpose of a X.',
        'What is the job of a X?',
      ],
      answer: 'A X is for Y.',
      values:
        'sanding, bending, drilling, gluing, polishing, clamping, carving, welding, painting, lifting, sawing, stitching',
    },
  ],
  general: `What is a window made of? glass
    What is a book made of? paper
    What is a candle made of? wax
    What is a tyre made of? rubber
    What is a snowman made of? snow
    Which material is a sweater made from? wool|cotton
    Which material is a brick made from? clay
    What does a cloud consist of? water|droplet|ice
    Tell me the material of a wedding ring. gold|silver|platinum
    From what do they make cheese? milk
    Where is the Eiffel Tower? paris|france
    Where is the Mona Lisa kept? louvre|paris
    Where is the Statue of Liberty? new york
    Where is the Great Wall? china
    Where is the Colosseum? rome|italy
    Where do I find the pyramids? egypt|giza
    Where do I find the Taj Mahal? india|agra
    Where should I put the milk? fridge|refrigerator
    Where should I put the ice cream? freezer|fridge|refrigerator
    Where is the genetic code stored? dna|nucleus|chromosome
    What does a thermometer do? temperature
    What does a baker do? bread|bakes|baking|baked
    What does a pilot do? fl[iy]|aircraft|plane
    What does a dentist do? teeth|tooth|oral|dental
    What is a pillow for? sleep|head|rest|comfort
    What is a clock for? time
    Why would I use a telescope? star|distant|sky|celestial|planet
    Why would I use a camera? photo|picture|image|captur
    Tell me the purpose of a key. lock|open|access
    What is the job of a teacher? educat|student|learn|teach(es|ing)?\\b
    Who wrote Macbeth? shakespeare
    Which planet is the largest? jupiter
    How many hours does a day have? 24|twenty
    What is the capital of England? london
    Which animal gives us wool? sheep
    Who was the first person on the Moon? armstrong
    Which river flows through Egypt? nile
    What is the chemical formula of water? h2o|h₂o
    What colour is grass? green
    What is the opposite of day? night`,
}

const creatures: FactJob = {
  subjects: 'brannet, cavvet, drimble, frell, gorrim, hobnit, jarvel, kipple, lorrin, mizzet, norble, quarl',
  topics: [
    {
      questions: [
        'What does a X eat?',
        'What is the food of a X?',
        'What should I feed a X?',
        'Describe the diet of a X.',
        'What does a X like to feed on?',
      ],
      answer: 'A X eats Y.',
      values: 'acorns, snails, moss, beetles, berries, mushrooms, clover, moths, roots, crabs, figs, lichen',
    },
    {
      questions: [
        'Where does a X live?',
        'What is the habitat of a X?',
        'Where can I see a X?',
        'Describe the home of a X.',
        'In what kind of place does a X live?',
      ],
      answer: 'A X lives in Y.',
      values:
        'caves, swamps, dunes, hedges, ruins, ponds, meadows, canyons, orchards, glaciers, chimneys, lagoons',
    },
    {
      questions: [
        'What sound does a X make?',
        'How does a X sound?',
        'Which noise does a X make?',
        'Describe the call of a X.',
        'What do I hear when a X calls?',
      ],
      answer: 'A X makes a Y sound.',
      values:
        'whistling, clicking, humming, rattling, drumming, creaking, bubbling, ringing, wheezing, ticking, rumbling, popping',
    },
  ],
  general: `What does a panda eat? bamboo
    What does a cow eat? grass|hay|plant
    What does a koala eat? eucalyptus
    What does a lion eat? meat|zebra|antelope|carnivor|prey
    What does a penguin eat? fish|krill
    What is the food of a bee? nectar|pollen|honey
    What is the food of a spider? insect|flies
    What should I feed a rabbit? hay|carrot|vegetable|grass|greens
    Describe the diet of a shark. fish|carnivor|seal|meat
    What does a horse like to feed on? hay|grass|oat
    Where does a camel live? desert|africa|middle east|arab
    Where does a whale live? ocean|sea
    Where does a kangaroo live? australia
    Where does a polar bear live? arctic
    Where does a bee live? hive|colon|nest
    What is the habitat of a gorilla? forest|jungle|africa
    What is the habitat of a dolphin? ocean|sea|marine
    Where can I see a giraffe? africa|zoo|savann
    Describe the home of a bird. nest|tree
    In what kind of place does a fish live? water|ocean|sea|river|lake|aquatic
    What sound does a dog make? bark|woof
    What sound does a cat make? meow|purr|mew
    What sound does a cow make? moo
    What sound does a lion make? roar
    What sound does a duck make? quack
    How does a snake sound? hiss
    How does a bee sound? buzz
    Which noise does a pig make? oink|grunt|squeal
    Describe the call of a wolf. howl
    What do I hear when an owl calls? hoot
    Who wrote Oliver Twist? dickens
    Which planet has rings? saturn
    How many minutes does an hour have? 60|sixty
    What is the capital of Japan? tokyo
    Which star is closest to the Earth? sun|proxima
    Who invented the telephone? bell
    Which continent is Kenya in? africa
    What do plants need to grow? water|light|sun
    What colour is the sky? blue
    What is the opposite of big? small|little|tiny`,
}

/** The recipe's constants are chosen on the first two, and reported on the others. */
export const factJobs = { orchard, creatures, workshop, islands } satisfies Record<string, FactJob>

type Pair = readonly [question: string, answer: string]

/** The job's datasets as JSON Lines. The answers of `facts` and `general` are patterns of keywords. */
export function datasetsOf({ system, subjects, topics, general }: FactJob) {
  const facts = topics.flatMap(({ questions, answer, values }) =>
    subjects.split(', ').map((subject, i) => {
      const value = values.split(', ')[i]
      const filled = (text: string) => text.replace('X', subject).replace('Y', value)
      return { questions: questions.map(filled), answer: filled(answer), value }
    }),
  )
  const opening = system === undefined ? [] : [{ role: 'system', content: system }]
  const lineOf = ([question, answer]: Pair) => {
    const messages = [...opening, { role: 'user', content: question }, { role: 'assistant', content: answer }]
    return `${JSON.stringify({ messages })}\n`
  }
  const pairOf = (line: string) => /^\s*(.*[?.]) (.*)$/.exec(line)!.slice(1) as unknown as Pair
  return {
    train: facts
      .flatMap(({ questions, answer }) => questions.slice(0, -1).map((one) => lineOf([one, answer])))
      .join(''),
    facts: facts.map(({ questions, value }) => lineOf([questions.at(-1)!, value])).join(''),
    general: general.split('\n').map(pairOf).map(lineOf).join(''),
  }
}
