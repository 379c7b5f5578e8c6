using System.ComponentModel.DataAnnotations;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using HarmonyDB.Collections.Tests.Shapes;

namespace HarmonyDB.Collections.Tests;

[Collection(nameof(SharedCluster))]
public sealed class TypeChangeTests(SharedCluster shared)
{
    [Fact]
    public async Task OldProgram_KeepsANewProperty_UnlessItRemovesTheEntry()
    {
        string name = SharedCluster.NewName();
        var old = new HarmonyCollections(shared.Database).Open(new DictionaryDefinition<int, Payment>(name));
        var current = new HarmonyCollections(shared.Database).Open(new DictionaryDefinition<int, Card>(name));
        await current.SetAsync(1, new(1, "visa"));

        await old.SetAsync(1, new(2));
        Assert.Equal(new Card(2, "visa"), (await current.TryGetAsync(1)).Value);

        await old.RemoveAsync(1);
        await old.SetAsync(1, new(3));
        Assert.Null((await current.TryGetAsync(1)).Value.Number);
    }

    [Fact]
    public void UnknownMembers_AreKeptAtAnyDepth()
    {
        Assert.Equal(
            "{'Content':{'To':'b','X':[1]},'Y':null}",
            Replace("{'Y':null,'Content':{'X':[1],'To':'a'}}", new Box<Mail>(new("b"))));
        Assert.Equal("{'Content':null}", Replace("{'Content':{'To':'a','X':1}}", new Box<Mail?>(null)));
        Assert.Equal(
            "{'2':{'To':'c','X':2},'3':{'To':'a'}}",
            Replace(
                "{'1':{'To':'a','X':1},'2':{'To':'b','X':2}}",
                new Dictionary<int, Mail> { [2] = new("c"), [3] = new("a") }));
    }

    [Fact]
    public void Elements_AreMatchedByIdOrUnchangedContent_NeverByPosition()
    {
        Assert.Equal(
            "[{'To':'c'},{'To':'a','X':1}]",
            Replace<Mail[]>("[{'To':'a','X':1},{'To':'b','X':2}]", [new("c"), new("a")]));
        const string Twins = "[{'To':'a','X':1},{'To':'a','X':2}]";
        Assert.Equal(Twins, Replace<Mail[]>(Twins, [new("a"), new("a")]));
        Assert.Equal("[{'To':'a'}]", Replace<Mail[]>(Twins, [new("a")]));
        Assert.Equal(
            "[{'Id':2,'N':9,'X':2},{'Id':3,'N':1}]",
            Replace<Line[]>("[{'Id':1,'N':1,'X':1},{'Id':2,'N':1,'X':2}]", [new(2, 9), new(3, 1)]));
        Assert.Equal(
            "[{'Id':0,'N':2,'X':2}]", Replace<Line[]>("[{'Id':0,'N':1,'X':1},{'Id':0,'N':2,'X':2}]", [new(0, 2)]));
        Assert.Equal("[{'Sku':'a','N':2,'X':1}]", Replace<Keyed[]>("[{'Sku':'a','N':1,'X':1}]", [new("a", 2)]));
    }

    [Fact]
    public void AnotherObject_InheritsNothing()
    {
        const string Stored = "{'$type':'dog','Tricks':1,'Name':'a','X':1}";
        Assert.Equal(Stored, Replace<Pet>(Stored, new Dog("a", 1)));
        Assert.Equal("{'Name':'a'}", Replace(Stored, new Pet("a")));
        Assert.Equal("{'Name':'a'}", Replace("{'$type':'bird','Name':'a','X':1}", new Pet("a")));
        Assert.Equal("{'Content':{'Id':2,'N':1}}", Replace("{'Content':{'Id':1,'X':1}}", new Box<Line>(new(2, 1))));
    }

    [Theory]
    [InlineData("{'To':'a'}")]
    [InlineData("{'\\u0054o':'a'}")]
    [InlineData("{'Amount':1}")]
    [InlineData("{'To':'a','X':")]
    [InlineData("{'\\uD800':1}")]
    [InlineData("[1]")]
    [InlineData("")]
    public void NothingToKeep_ReturnsTheReplacement(string stored)
    {
        byte[] next = Bytes("{'To':'b'}");
        Assert.Same(next, ((IMergingCodec)ValueCodec.Json<Mail>()).KeepUnknownMembers(Bytes(stored), next));
    }

    [Fact]
    public void OwnOptions_DecideWhatIsKnown()
    {
        var sparse = new JsonSerializerOptions(JsonSerializerDefaults.Web)
        {
            DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingDefault,
        };
        Assert.Equal("{'id':1,'x':1}", Replace("{'ID':1,'n':5,'x':1}", new Line(1, 0), sparse));
        Assert.Equal(new Line(0, 0), ValueCodec.Json<Line>(sparse).Decode(Bytes("{'x':1}")));
        Assert.Equal("{'To':'b'}", Replace("{'To':'a','X':1}", new Mail("b"), JsonSerializerOptions.Strict));

        var references = new JsonSerializerOptions { ReferenceHandler = ReferenceHandler.Preserve };
        const string List = "{'$id':'1','$values':[{'$id':'2','To':'a','X':1}]}";
        Assert.Equal(List, Replace<List<Mail>>(List, [new("a")], references));
        Assert.Throws<NotSupportedException>(
            () => Replace("{'$id':'1','To':'a','X':{'$id':'2'}}", new Mail("b"), references));
    }

    [Fact]
    public void UnrelatedType_IsNotReadAsDefaults()
    {
        Assert.Contains(nameof(Line), Assert.Throws<JsonException>(() => Read<Line>("{'To':'a'}")).Message);
        Assert.Throws<JsonException>(() => Read<Dictionary<int, Line[]>>("{'1':[{'To':'a'}]}"));
        Assert.Equal(new Line(0, 0), Read<Line>("{}"));
    }

    [Fact]
    public void AddedProperty_HasItsDefault_UnlessAStoredMemberCouldBeItsFormerName()
    {
        Assert.Equal(new Keyed("a", 1), Read<Keyed>("{'Sku':'a'}"));
        Assert.Throws<JsonException>(() => Read<Keyed>("{'X':1,'Sku':'a'}"));
    }

    [Fact]
    public void DroppedProperty_IsErasedOnceItIsIgnored() =>
        Assert.Equal("{'Name':'a','X':1}", Update<Dropped>("{'Name':'a','Fax':'1','X':1}"));

    [Fact]
    public void RenamedProperty_KeepsItsValue()
    {
        Assert.Equal("1", Read<Renamed>("{'Phone':'1'}").Mobile);
        Assert.Equal("{'Phone':'2','X':1}", Replace("{'Phone':'1','X':1}", new Renamed("2")));
        Assert.Equal("{'Mobile':'1','X':1}", Update<Moved>("{'Phone':'1','X':1}"));
    }

    [Fact]
    public void FormerName_IsReplacedByAWrite_WhichKeepsUnknownMembersInsideIt()
    {
        Assert.Equal("{'Letter':{'To':'a','X':1}}", Update<Forwarded>("{'Mail':{'To':'a','X':1}}"));
        Assert.Equal("b", Read<Forwarded>("{'Mail':{'To':'a'},'Letter':{'To':'b'}}").Letter.To);
        Assert.Equal(
            "a", ValueCodec.Json<Forwarded>(JsonSerializerOptions.Web).Decode(Bytes("{'mail':{'to':'a'}}")).Letter.To);

        // Otherwise the new program would go on reading its own, older value.
        Assert.Equal("{'Id':1,'N':2}", Replace("{'Id':1,'Number':1}", new Line(1, 2)));
    }

    [Fact]
    public void Enums_AreStoredByName_AndBothCodecsReadBothForms()
    {
        Assert.Equal("{'Content':'Friday'}", Update<Box<DayOfWeek>>("{'Content':5}"));
        Assert.Equal(DayOfWeek.Friday, ValueCodec.PlainJson<DayOfWeek>().Decode(Bytes("'Friday'")));
    }

    [Fact]
    public async Task Depth_HasOneLimit_AlsoInTools()
    {
        string name = SharedCluster.NewName();
        var chains = new HarmonyCollections(shared.Database).Open(new DictionaryDefinition<int, Link>(name));

        await chains.SetAsync(1, Chain(255));
        await chains.SetAsync(1, (await chains.TryGetAsync(1)).Value);

        await Assert.ThrowsAsync<NotSupportedException>(async () => await chains.SetAsync(2, Chain(257)));
        await Assert.ThrowsAsync<NotSupportedException>(async () => await chains.SetAsync(2, Chain(200_000)));
        Assert.Null((await new CollectionInspector(shared.Database).ReadAsync(name, new()).SingleAsync()).Problem);

        static Link Chain(int length) =>
            Enumerable.Range(1, length - 1).Aggregate(new Link(), (inner, _) => new Link { Next = inner });
    }

    [Fact]
    public async Task Index_OnAMemberThatIsNotStored_IsRefusedAtTheWrite()
    {
        var contacts = new DictionaryDefinition<int, Dropped>(SharedCluster.NewName());
        var byName = new IndexDefinition<Dropped, string>(contacts, "name", contact => contact.Name);
        var byFax = new IndexDefinition<Dropped, string>(contacts, "fax", contact => contact.Fax, unique: true);
        var handle = new HarmonyCollections(shared.Database, byName, byFax).Open(contacts);
        Dropped contact = new("a", "1");

        await Assert.AllAsync<Func<Task>>(
            [
                async () => await handle.SetAsync(1, contact),
                async () => await handle.GetOrAddAsync(1, _ => contact),
                () => handle.LoadAsync([KeyValuePair.Create(1, contact)]),
            ],
            async write => Assert.Contains(
                "\"fax\"", (await Assert.ThrowsAsync<CollectionDefinitionException>(write)).Message));

        Assert.Equal(0, await handle.CountAsync());
        await new HarmonyCollections(shared.Database, byName).Open(contacts).SetAsync(1, contact);
    }

    [Fact]
    public void HasMembers_OnlyWithObjects() => Assert.Equal(
        [false, false, true],
        new object[] { ValueCodec.Json<int>(), ValueCodec.Json<string[]>(), ValueCodec.Json<Stack<Mail>>() }
            .Select(codec => ((IMergingCodec)codec).HasMembers));

    private static byte[] Bytes(string json) => Encoding.UTF8.GetBytes(json.Replace('\'', '"'));

    private static T Read<T>(string stored) => ValueCodec.Json<T>().Decode(Bytes(stored));

    private static string Update<T>(string stored) => Replace(stored, Read<T>(stored));

    private static string Replace<T>(string stored, T value, JsonSerializerOptions? options = null)
    {
        IValueCodec<T> codec = ValueCodec.Json<T>(options);
        byte[] merged = ((IMergingCodec)codec).KeepUnknownMembers(Bytes(stored), codec.Encode(value));
        Assert.Equal(codec.Encode(value), codec.Encode(codec.Decode(merged)));
        return Encoding.UTF8.GetString(merged).Replace('"', '\'');
    }

    private sealed record Line(int Id, int N);

    private sealed record Forwarded([FormerName("Mail")] Mail Letter);

    private sealed record Keyed([property: Key] string Sku, int N = 1);

    private sealed record Dropped(string Name, [property: JsonIgnore] string? Fax = null);

    private sealed record Renamed([property: JsonPropertyName("Phone")] string Mobile);

    private sealed record Moved(string Mobile)
    {
        [JsonInclude]
        private string Phone { init => Mobile = value; }
    }
}
